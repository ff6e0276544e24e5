"""Django's admin for books, on the database in the first argument. The table `requests` is its access log."""

import sys
import threading

import django
from django.conf import settings
from django.contrib import admin
from django.contrib.auth import get_user_model
from django.core.management import call_command
from django.core.servers.basehttp import ThreadedWSGIServer, WSGIRequestHandler
from django.core.wsgi import get_wsgi_application
from django.db import connection, models
from django.http import HttpResponse
from django.urls import path

APPS = ["admin", "auth", "contenttypes", "messages", "sessions"]
PROCESSORS = [
    "django.template.context_processors.request",
    "django.contrib.auth.context_processors.auth",
    "django.contrib.messages.context_processors.messages",
]
SQLITE = {"timeout": 60, "transaction_mode": "IMMEDIATE", "init_command": "PRAGMA synchronous=OFF"}
settings.configure(
    SECRET_KEY="test",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    STATIC_URL="/static/",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": sys.argv[1], "OPTIONS": SQLITE}},
    INSTALLED_APPS=[f"django.contrib.{name}" for name in APPS],
    MIDDLEWARE=[
        f"{__name__}.log_and_hold",
        "django.middleware.security.SecurityMiddleware",
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.common.CommonMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
        "django.contrib.messages.middleware.MessageMiddleware",
    ],
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "APP_DIRS": True,
            "OPTIONS": {"context_processors": PROCESSORS},
        }
    ],
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
)
django.setup()
held_pages, gate = set(), threading.Condition()


class Book(models.Model):
    title = models.TextField()
    author = models.TextField()

    class Meta:
        # The admin lists only the models of installed applications, and a script is none.
        app_label, db_table, ordering = "auth", "books", ["id"]

    def __str__(self):
        return self.title


def log_and_hold(respond):
    """`/hold?p=7&p=8` delays these list pages until the next `/hold`. They wait before Django reads their session."""

    def middleware(request):
        if request.path == "/hold":
            with gate:
                held_pages.clear()
                held_pages.update(request.GET.getlist("p"))
                gate.notify_all()
            return HttpResponse()
        page = request.GET.get("p")
        with gate, connection.cursor() as cursor:
            entry = request.method, request.get_full_path(), request.COOKIES.get("csrftoken"), page in held_pages
            cursor.execute("insert into requests values (%s, %s, %s, %s)", entry)
            assert gate.wait_for(lambda: page not in held_pages, 300)
        return respond(request)

    return middleware


class Server(ThreadedWSGIServer):
    request_queue_size = 1024


admin.site.register(Book, list_display=["id", "title", "author"], list_per_page=25)
urlpatterns = [path("admin/", admin.site.urls)]
call_command("migrate", verbosity=0)
with connection.schema_editor() as editor:
    editor.create_model(Book)
    editor.execute("create table requests (method, path, csrftoken, held)")
get_user_model().objects.create_superuser("ann", password="correct-horse-7")
server = Server(("127.0.0.1", 0), WSGIRequestHandler)
server.set_app(get_wsgi_application())
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
