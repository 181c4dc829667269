"""An issue tracker on Django REST framework. Run as a program, it creates its tables and a user.

With BUG=unlocked it is a plain ModelViewSet, whose PATCH reads a row without a lock and writes all of it.
"""

# mypy: disable-error-code="import-not-found, misc"
# ruff: noqa: E402
import json
import os

from django.conf import settings
from django.core.wsgi import get_wsgi_application

DATABASE = {"ENGINE": "django.db.backends.postgresql", "HOST": "db", "NAME": "postgres", "USER": "postgres"}
settings.configure(
    SECRET_KEY="example",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes", "django.contrib.sessions"],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
    DATABASES={"default": {**DATABASE, "ATOMIC_REQUESTS": True, "CONN_MAX_AGE": 60, "CONN_HEALTH_CHECKS": True}},
    REST_FRAMEWORK={
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
        "DEFAULT_PAGINATION_CLASS": "rest_framework.pagination.PageNumberPagination",
        "PAGE_SIZE": 5,
    },
)
application = get_wsgi_application()

# These modules need the settings.
from django.contrib import auth
from django.core.management import call_command
from django.db import connection, models
from django.http import HttpRequest, JsonResponse
from django.shortcuts import get_object_or_404
from django.urls import path
from django.views.decorators.csrf import csrf_exempt
from rest_framework import routers, serializers, viewsets


class Project(models.Model):
    class Meta:
        app_label = "tracker"


class Issue(models.Model):
    project = models.ForeignKey(Project, on_delete=models.CASCADE)
    title = models.CharField(max_length=40)
    points = models.IntegerField(default=0)
    created = models.DateTimeField(auto_now_add=True)

    class Meta:
        app_label = "tracker"


class ProjectSerializer(serializers.ModelSerializer):
    class Meta:
        model, fields = Project, ("id",)


class IssueSerializer(serializers.ModelSerializer):
    class Meta:
        model, fields = Issue, ("id", "title", "points", "created")


class Projects(viewsets.ModelViewSet):
    serializer_class = ProjectSerializer
    queryset = Project.objects.order_by("id")


class Issues(viewsets.ModelViewSet):
    serializer_class = IssueSerializer

    def get_project(self) -> object:
        return get_object_or_404(Project, id=self.kwargs["project"])

    def get_queryset(self) -> object:
        rows = Issue.objects.filter(project=self.get_project()).order_by("id")
        is_unlocked = self.request.method == "GET" or os.environ.get("BUG") == "unlocked"
        return rows if is_unlocked else rows.select_for_update()

    def perform_create(self, serializer: IssueSerializer) -> None:
        serializer.save(project=self.get_project())


def login(request: HttpRequest) -> JsonResponse:
    auth.login(request, auth.authenticate(**json.loads(request.body)))
    return JsonResponse({})


router = routers.SimpleRouter(trailing_slash=False)
router.register("projects", Projects)
router.register(r"projects/(?P<project>\d+)/issues", Issues, basename="issue")
urlpatterns = [path("login", csrf_exempt(login)), *router.urls]

if __name__ == "__main__":
    connection.cursor().execute("SET synchronous_commit = on")
    call_command("migrate")
    with connection.schema_editor() as editor:
        editor.create_model(Project)
        editor.create_model(Issue)
    auth.get_user_model().objects.create_user("test", password="example")
