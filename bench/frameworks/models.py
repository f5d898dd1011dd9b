"""Runs the migrations of TABLES models, or with the argument "dump" prints what inspectdb finds."""

import os
import sys

import django
from django.conf import settings
from django.core.management import call_command
from django.db import connection, migrations, models
from django.db.migrations.operations.base import Operation
from django.db.migrations.state import ProjectState


def creation(i: int) -> list[Operation]:
    fields = [
        ("id", models.BigAutoField(primary_key=True)),
        ("name", models.CharField(max_length=100, unique=True)),
        ("note", models.TextField(null=True)),
        ("price", models.DecimalField(max_digits=10, decimal_places=2)),
        ("settings", models.JSONField(null=True)),
        ("owner", models.ForeignKey("shop.Item0", models.CASCADE, related_name="+")),
    ]
    return [migrations.CreateModel(f"Item{i}", fields)]


def changes(i: int) -> list[Operation]:
    model = f"Item{i}"
    return [
        migrations.AddField(model, "state", models.IntegerField(default=0, db_index=True)),
        migrations.RenameField(model, "note", "remark"),
        migrations.AlterField(model, "name", models.CharField(max_length=200)),
        migrations.RemoveField(model, "settings"),
    ]


def migrate(tables: int) -> None:
    call_command("migrate", verbosity=0)
    state = ProjectState()
    for step in creation, changes:
        for i in range(tables):
            migration = migrations.Migration(f"{step.__name__}{i}", "shop")
            migration.operations = step(i)
            with connection.schema_editor() as editor:
                state = migration.apply(state, editor)


settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "django"}},
    INSTALLED_APPS=[f"django.contrib.{app}" for app in ("auth", "contenttypes", "sessions", "sites")],
)
django.setup()
if sys.argv[1:] == ["dump"]:
    call_command("inspectdb")
else:
    migrate(int(os.environ["TABLES"]))
