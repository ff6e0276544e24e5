#include "OpenAPIFiles.h"

// Embeds the fragments of the OpenAPI documents at compile time. The `0` after each file is its NUL terminator.
#pragma clang diagnostic ignored "-Wc23-extensions"

static const struct OpenAPIFile files[] = {
    {"common/errors.json", (const unsigned char[]){
#embed "common/errors.json"
    , 0}},
    {"common/process.json", (const unsigned char[]){
#embed "common/process.json"
    , 0}},
    {"common/tasks.json", (const unsigned char[]){
#embed "common/tasks.json"
    , 0}},
    {"common/nodes.json", (const unsigned char[]){
#embed "common/nodes.json"
    , 0}},
    {"common/keys.json", (const unsigned char[]){
#embed "common/keys.json"
    , 0}},
    {"node/status.json", (const unsigned char[]){
#embed "node/status.json"
    , 0}},
    {"node/tasks.json", (const unsigned char[]){
#embed "node/tasks.json"
    , 0}},
    {"node/socket.json", (const unsigned char[]){
#embed "node/socket.json"
    , 0}},
    {"node/shards.json", (const unsigned char[]){
#embed "node/shards.json"
    , 0}},
    {"node/leases.json", (const unsigned char[]){
#embed "node/leases.json"
    , 0}},
    {"node/claims.json", (const unsigned char[]){
#embed "node/claims.json"
    , 0}},
    {"node/code.json", (const unsigned char[]){
#embed "node/code.json"
    , 0}},
    {"coordinator/status.json", (const unsigned char[]){
#embed "coordinator/status.json"
    , 0}},
    {"coordinator/batches.json", (const unsigned char[]){
#embed "coordinator/batches.json"
    , 0}},
    {"coordinator/batch-schemas.json", (const unsigned char[]){
#embed "coordinator/batch-schemas.json"
    , 0}},
    {"coordinator/submission.json", (const unsigned char[]){
#embed "coordinator/submission.json"
    , 0}},
    {"coordinator/open-batches.json", (const unsigned char[]){
#embed "coordinator/open-batches.json"
    , 0}},
    {"coordinator/results.json", (const unsigned char[]){
#embed "coordinator/results.json"
    , 0}},
    {"coordinator/failures.json", (const unsigned char[]){
#embed "coordinator/failures.json"
    , 0}},
    {"coordinator/activity.json", (const unsigned char[]){
#embed "coordinator/activity.json"
    , 0}},
    {"coordinator/pools.json", (const unsigned char[]){
#embed "coordinator/pools.json"
    , 0}},
    {"coordinator/queues.json", (const unsigned char[]){
#embed "coordinator/queues.json"
    , 0}},
    {"coordinator/schedules.json", (const unsigned char[]){
#embed "coordinator/schedules.json"
    , 0}},
    {"coordinator/backup.json", (const unsigned char[]){
#embed "coordinator/backup.json"
    , 0}},
    {"coordinator/dashboard.json", (const unsigned char[]){
#embed "coordinator/dashboard.json"
    , 0}},
};

struct OpenAPIFile openapi_file(size_t index) {
  static const struct OpenAPIFile none = {NULL, NULL};
  return index < sizeof files / sizeof files[0] ? files[index] : none;
}
