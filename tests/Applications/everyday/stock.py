"""An ordinary Django REST Framework application in one file, as its tutorial has it: model view sets, a router, page numbers, tokens.

    stock.py FOLDER ADDRESS:PORT      its database is FOLDER/db; the user is admin, with the password admin
"""
import sys
from collections.abc import Callable
from typing import Any

import django
from django.conf import settings

settings.configure(
    SECRET_KEY=sys.argv[1], ALLOWED_HOSTS=["*"], ROOT_URLCONF=__name__, DEFAULT_AUTO_FIELD="django.db.models.AutoField", USE_TZ=True,
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": sys.argv[1] + "/db"}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],  # quick, for tests
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "rest_framework", "rest_framework.authtoken", "drf_spectacular"],
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
    REST_FRAMEWORK={
        "DEFAULT_AUTHENTICATION_CLASSES": [
            "rest_framework.authentication.TokenAuthentication", "rest_framework.authentication.BasicAuthentication"],
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
        "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
        "DEFAULT_PAGINATION_CLASS": "rest_framework.pagination.PageNumberPagination", "PAGE_SIZE": 3,
        "DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema"})
django.setup()  # The imports below need it.

from django.contrib.auth.models import User  # noqa: E402
from django.core.management import call_command  # noqa: E402
from django.core.wsgi import get_wsgi_application  # noqa: E402
from django.db import connection, models  # noqa: E402
from django.urls import include, path  # noqa: E402
from drf_spectacular.views import SpectacularAPIView  # noqa: E402
from gunicorn.app.base import BaseApplication  # noqa: E402
from rest_framework import routers, serializers, viewsets  # noqa: E402
from rest_framework.authtoken.views import obtain_auth_token  # noqa: E402
from rest_framework.decorators import action  # noqa: E402
from rest_framework.request import Request  # noqa: E402
from rest_framework.response import Response  # noqa: E402


class Supplier(models.Model):
    name = models.CharField(max_length=50, unique=True)
    city = models.CharField(max_length=50, blank=True)

    class Meta:
        app_label, ordering = "stock", ["id"]


class Product(models.Model):
    name = models.CharField(max_length=50)
    price = models.IntegerField(default=0)
    colour = models.CharField(max_length=50, blank=True)
    sold = models.IntegerField(default=0)
    supplier = models.ForeignKey(Supplier, null=True, on_delete=models.CASCADE)

    class Meta:
        app_label, ordering = "stock", ["id"]


class Selling(viewsets.ModelViewSet):
    @action(detail=True, methods=["post"])
    def sell(self, request: Request, pk: str) -> Response:
        product = self.get_object()
        product.sold += 1
        product.save()
        return Response(self.get_serializer(product).data)


router = routers.DefaultRouter()
for model, base in ((Supplier, viewsets.ModelViewSet), (Product, Selling)):
    meta = type("Meta", (), {"model": model, "fields": "__all__"})
    form = type(model.__name__ + "Serializer", (serializers.ModelSerializer,), {"Meta": meta})
    views = type(model.__name__ + "ViewSet", (base,), {"queryset": model.objects.all(), "serializer_class": form})
    router.register(model.__name__.lower() + "s", views)
urlpatterns = [path("api/", include(router.urls)), path("api/token/", obtain_auth_token), path("api/schema/", SpectacularAPIView.as_view())]

if "stock_product" not in connection.introspection.table_names():
    call_command("migrate", verbosity=0)
    with connection.schema_editor() as editor:
        editor.create_model(Supplier)
        editor.create_model(Product)
    User.objects.create_superuser("admin", password="admin")
connection.close()


class Server(BaseApplication):
    def load_config(self) -> None:
        self.cfg.set("bind", sys.argv[2])
        self.cfg.set("accesslog", "-")

    def load(self) -> Callable[..., Any]:
        return get_wsgi_application()


Server().run()
