#include "Pages.h"

// Embeds the dashboard's files at compile time, so the executable needs no files at run time. This is C because the
// same bytes take 13 seconds to compile as a Swift array literal, whereas `#embed` is instant.
#pragma clang diagnostic ignored "-Wc23-extensions"

#define BYTES(name) static const unsigned char name[]

BYTES(index_html) = {
#embed "Files/index.html"
};
BYTES(access_js) = {
#embed "Files/access.js"
};
BYTES(api_js) = {
#embed "Files/api.js"
};
BYTES(app_js) = {
#embed "Files/app.js"
};
BYTES(batch_css) = {
#embed "Files/batch.css"
};
BYTES(batch_js) = {
#embed "Files/batch.js"
};
BYTES(batches_js) = {
#embed "Files/batches.js"
};
BYTES(batchtable_js) = {
#embed "Files/batchtable.js"
};
BYTES(canvas_js) = {
#embed "Files/canvas.js"
};
BYTES(cells_js) = {
#embed "Files/cells.js"
};
BYTES(details_js) = {
#embed "Files/details.js"
};
BYTES(dialog_js) = {
#embed "Files/dialog.js"
};
BYTES(dom_js) = {
#embed "Files/dom.js"
};
BYTES(expiry_js) = {
#embed "Files/expiry.js"
};
BYTES(failures_js) = {
#embed "Files/failures.js"
};
BYTES(format_js) = {
#embed "Files/format.js"
};
BYTES(heat_js) = {
#embed "Files/heat.js"
};
BYTES(hosts_js) = {
#embed "Files/hosts.js"
};
BYTES(icon_svg) = {
#embed "Files/icon.svg"
};
BYTES(input_js) = {
#embed "Files/input.js"
};
BYTES(lines_js) = {
#embed "Files/lines.js"
};
BYTES(live_js) = {
#embed "Files/live.js"
};
BYTES(names_js) = {
#embed "Files/names.js"
};
BYTES(nodes_js) = {
#embed "Files/nodes.js"
};
BYTES(overview_js) = {
#embed "Files/overview.js"
};
BYTES(paging_js) = {
#embed "Files/paging.js"
};
BYTES(parts_css) = {
#embed "Files/parts.css"
};
BYTES(problems_js) = {
#embed "Files/problems.js"
};
BYTES(problemtexts_js) = {
#embed "Files/problemtexts.js"
};
BYTES(queue_js) = {
#embed "Files/queue.js"
};
BYTES(queues_js) = {
#embed "Files/queues.js"
};
BYTES(queuetexts_js) = {
#embed "Files/queuetexts.js"
};
BYTES(report_js) = {
#embed "Files/report.js"
};
BYTES(resources_js) = {
#embed "Files/resources.js"
};
BYTES(results_js) = {
#embed "Files/results.js"
};
BYTES(resulttable_js) = {
#embed "Files/resulttable.js"
};
BYTES(storage_js) = {
#embed "Files/storage.js"
};
BYTES(style_css) = {
#embed "Files/style.css"
};
BYTES(submit_js) = {
#embed "Files/submit.js"
};
BYTES(sum_js) = {
#embed "Files/sum.js"
};
BYTES(task_js) = {
#embed "Files/task.js"
};
BYTES(texts_js) = {
#embed "Files/texts.js"
};
BYTES(waits_js) = {
#embed "Files/waits.js"
};

#define FILE(name, bytes) {name, bytes, sizeof bytes}

static const struct PageFile files[] = {
    FILE("index.html", index_html),
    FILE("access.js", access_js),
    FILE("api.js", api_js),
    FILE("app.js", app_js),
    FILE("batch.css", batch_css),
    FILE("batch.js", batch_js),
    FILE("batches.js", batches_js),
    FILE("batchtable.js", batchtable_js),
    FILE("canvas.js", canvas_js),
    FILE("cells.js", cells_js),
    FILE("details.js", details_js),
    FILE("dialog.js", dialog_js),
    FILE("dom.js", dom_js),
    FILE("expiry.js", expiry_js),
    FILE("failures.js", failures_js),
    FILE("format.js", format_js),
    FILE("heat.js", heat_js),
    FILE("hosts.js", hosts_js),
    FILE("icon.svg", icon_svg),
    FILE("input.js", input_js),
    FILE("lines.js", lines_js),
    FILE("live.js", live_js),
    FILE("names.js", names_js),
    FILE("nodes.js", nodes_js),
    FILE("overview.js", overview_js),
    FILE("paging.js", paging_js),
    FILE("parts.css", parts_css),
    FILE("problems.js", problems_js),
    FILE("problemtexts.js", problemtexts_js),
    FILE("queue.js", queue_js),
    FILE("queues.js", queues_js),
    FILE("queuetexts.js", queuetexts_js),
    FILE("report.js", report_js),
    FILE("resources.js", resources_js),
    FILE("results.js", results_js),
    FILE("resulttable.js", resulttable_js),
    FILE("storage.js", storage_js),
    FILE("style.css", style_css),
    FILE("submit.js", submit_js),
    FILE("sum.js", sum_js),
    FILE("task.js", task_js),
    FILE("texts.js", texts_js),
    FILE("waits.js", waits_js),
};

struct PageFile page_file(size_t index) {
  static const struct PageFile none = {NULL, NULL, 0};
  return index < sizeof files / sizeof files[0] ? files[index] : none;
}
