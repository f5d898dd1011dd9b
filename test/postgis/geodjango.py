"""Creates models with GeoDjango, and prints the results of its lookups, functions, aggregates and introspection."""
import re

import django
from django.conf import settings

settings.configure(INSTALLED_APPS=["django.contrib.gis"], DATABASES={"default": {"ENGINE": "django.contrib.gis.db.backends.postgis", "NAME": "postgres"}})
django.setup()

from django.contrib.gis.db import models
from django.contrib.gis.db.models import functions as f
from django.contrib.gis.geos import GEOSGeometry, Point, Polygon
from django.contrib.gis.measure import D
from django.core.management import call_command
from django.db import connection


class Site(models.Model):
    point = models.PointField()
    globe = models.PointField(geography=True)
    utm = models.PointField(srid=32633)
    peak = models.PointField(dim=3)
    lot = models.PolygonField()

    class Meta:
        app_label = "town"


def show(name, values):
    values = list(values)
    for v in values:
        if isinstance(v, GEOSGeometry):
            v.normalize()
    print(name, re.sub(r"\d+\.\d+", lambda m: "%.8g" % float(m[0]), " ".join(map(str, values))))


connection.prepare_database()
with connection.schema_editor() as editor:
    editor.create_model(Site)
for i in range(5):
    p = Point(13 + i / 4, 52 + i * i / 8, srid=4326)
    Site.objects.create(point=p, globe=p, utm=p, peak=Point(p.x, p.y, i), lot=Polygon.from_bbox((p.x, p.y, p.x + 0.5, p.y + 0.5)))

sites, here, window = Site.objects.order_by("id"), Point(13.3, 52.2, srid=4326), GEOSGeometry("SRID=4326;POLYGON((13 52,14 52,14 53,13 52))")
lookups = {"lot__" + name: window for name in """bbcontains bboverlaps contained contains contains_properly coveredby covers crosses disjoint equals
    exact intersects overlaps touches within left right overlaps_left overlaps_above strictly_above""".split()}
lookups.update({name: (here, D(km=30)) for name in ("point__distance_lte", "globe__distance_gt", "globe__dwithin", "utm__dwithin")})
lookups.update(point__distance_lt=(here, D(km=30), "spheroid"), lot__isvalid=True, lot__relate=(window, "T********"), globe__intersects=window)
for name, value in lookups.items():
    show(name, sites.filter(**{name: value}).values_list("id", flat=True))
for call in [g("lot") for g in (f.AsGeoJSON, f.AsGML, f.AsKML, f.AsSVG, f.AsWKT, f.Centroid, f.Envelope, f.ForcePolygonCW, f.MakeValid, f.NumPoints, f.PointOnSurface)] + [
        g("lot", window) for g in (f.Difference, f.Intersection, f.Union)] + [f.Distance(column, here) for column in ("point", "globe", "utm")] + [
        f.Area(f.Transform("lot", 3035)), f.Azimuth("point", here), f.GeoHash("point", 8), f.GeometryDistance("point", here), f.Scale("lot", 2, 3),
        f.SnapToGrid("utm", 100), f.Translate("peak", 1, 2, 3)]:
    show(type(call).__name__, sites.annotate(v=call).values_list("v", flat=True))
show("aggregates", sites.aggregate(models.Collect("point"), models.Extent("lot"), models.Extent3D("peak"), models.MakeLine("point"), models.Union("lot")).values())
call_command("inspectdb", "town_site")
