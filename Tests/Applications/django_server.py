"""A shop of Django REST framework and django-oauth-toolkit, on the database in the first argument."""

import json
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.core.servers.basehttp import ThreadedWSGIServer, WSGIRequestHandler
from django.core.wsgi import get_wsgi_application
from django.db import connection, models
from django.http import HttpResponse
from django.shortcuts import redirect
from django.urls import include, path

SQLITE = {"timeout": 60, "transaction_mode": "IMMEDIATE", "init_command": "PRAGMA synchronous=OFF"}
settings.configure(
    SECRET_KEY="test",
    ALLOWED_HOSTS=["127.0.0.1"],
    ROOT_URLCONF=__name__,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": sys.argv[1], "OPTIONS": SQLITE}},
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "oauth2_provider", "rest_framework"],
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    REST_FRAMEWORK={
        "PAGE_SIZE": 20,
        "DEFAULT_AUTHENTICATION_CLASSES": ["oauth2_provider.contrib.rest_framework.OAuth2Authentication"],
        "DEFAULT_PERMISSION_CLASSES": ["oauth2_provider.contrib.rest_framework.TokenHasReadWriteScope"],
    },
)
django.setup()


class Item(models.Model):
    """Nothing is unique, so a request that is sent twice shows as two rows."""

    name = models.TextField()
    stock = models.IntegerField(null=True)

    class Meta:
        app_label, db_table, ordering = "shop", "items", ["id"]


def create(request):
    """Acts, and then redirects to the new page: a form with 301, and JSON with 302."""
    item = Item.objects.create(name=(request.POST or json.loads(request.body))["name"])
    return redirect("page", item.name, permanent=bool(request.POST))


def routes():
    # These modules read the settings when they are imported.
    from rest_framework import generics, pagination, serializers

    class Serializer(serializers.ModelSerializer):
        class Meta:
            model, fields = Item, "__all__"

    class Cursor(pagination.CursorPagination):
        ordering = "id"

    class Offset(pagination.LimitOffsetPagination):
        max_limit = 20

    yield path("pages/", create)
    yield path("pages/<name>", lambda _, name: HttpResponse(name), name="page")
    yield path("o/", include("oauth2_provider.urls"))
    for name, style in {"items": pagination.PageNumberPagination, "offset": Offset, "cursor": Cursor}.items():
        options = {"queryset": Item.objects.all(), "serializer_class": Serializer, "pagination_class": style}
        yield path(f"{name}/", generics.ListCreateAPIView.as_view(**options))


class Server(ThreadedWSGIServer):
    request_queue_size = 1024


urlpatterns = list(routes())
call_command("migrate", verbosity=0)
with connection.schema_editor() as editor:
    editor.create_model(Item)
django.apps.apps.get_model("oauth2_provider.Application").objects.create(
    client_id="job", client_secret="hunter22", client_type="confidential", authorization_grant_type="client-credentials"
)
server = Server(("127.0.0.1", 0), WSGIRequestHandler)
server.set_app(get_wsgi_application())
print(f"http://127.0.0.1:{server.server_port}", flush=True)
server.serve_forever()
