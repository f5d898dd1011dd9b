#!/usr/bin/env python3
"""Writes systems.tsv.gz: the EPSG and ESRI reference systems of PROJ's database, as GDAL exports them. Needs Debian's gdal-bin.

Dumps omit these rows, so a system must never be removed, and one that is added needs an update script."""
import ctypes, ctypes.util, gzip, os, sqlite3

gdal = ctypes.CDLL(ctypes.util.find_library("gdal"))
gdal.OSRNewSpatialReference.restype = ctypes.c_void_p
gdal.CPLPushErrorHandler(gdal.CPLQuietErrorHandler)
gdal.CPLSetConfigOption(b"OSR_USE_NON_DEPRECATED", b"NO")


def export(function, system):
    text = ctypes.c_char_p()
    function(system, ctypes.byref(text))
    return (text.value or b"").decode()


def with_datum_shift(proj, authority, code):
    """GDAL omits +towgs84 if a datum has several Helmert transformations, or one only to ETRS89. Takes the most accurate of those for the largest area."""
    if any(word in proj for word in ("+towgs84", "+datum", "+nadgrids")):
        return proj
    crs = (authority, code)
    for table, base in ("compound_crs", "horiz_crs"), ("projected_crs", "geodetic_crs"):
        crs = database.execute(f"SELECT {base}_auth_name, {base}_code FROM {table} WHERE auth_name = ? AND code = ?", crs).fetchone() or crs
    candidates = shifts.get(crs)
    if not candidates:
        return proj.replace(" +no_defs", " +towgs84=0,0,0 +no_defs") if "=GRS80" in proj or "=WGS84" in proj else proj
    largest = max(c[1] for c in candidates)
    best = min(c for c in candidates if c[1] >= 0.8 * largest)
    return proj.replace(" +no_defs", " +towgs84=" + ",".join(f"{x or 0:.10g}" for x in best[2:]) + " +no_defs")


database = sqlite3.connect("file:/usr/share/proj/proj.db?mode=ro", uri=True)
shifts = {}
for shift in database.execute("""
    SELECT source_crs_auth_name, source_crs_code, coalesce(accuracy, 999), (north_lat - south_lat) * (east_lon - west_lon + 360 * (east_lon < west_lon)),
      tx, ty, tz, ifnull(rx * seconds, 0), ifnull(ry * seconds, 0), ifnull(rz * seconds, 0), ifnull(scale_difference, 0)
    FROM (SELECT h.*, conv_factor * 206264.806247096 * iif(method_code = 9607, -1, 1) AS seconds FROM helmert_transformation_table h
      LEFT JOIN unit_of_measure m ON (m.auth_name, m.code) = (rotation_uom_auth_name, rotation_uom_code)) h
    JOIN usage ON (object_table_name, object_auth_name, object_code) = ('helmert_transformation', h.auth_name, h.code)
    JOIN extent e ON (e.auth_name, e.code) = (extent_auth_name, extent_code)
    WHERE target_crs_code IN (4326, 4258) AND method_code IN (9603, 9606, 9607) AND NOT h.deprecated AND h.auth_name = 'EPSG'
      AND translation_uom_code = 9001 AND ifnull(scale_difference_uom_code, 9202) = 9202"""):
    shifts.setdefault(shift[:2], []).append(shift[2:])
rows = {}
for authority, code in database.execute("SELECT auth_name, code FROM crs_view WHERE auth_name IN ('EPSG', 'ESRI') AND type <> 'vertical' ORDER BY 1"):
    system = ctypes.c_void_p(gdal.OSRNewSpatialReference(None))
    if str(code).isdigit() and gdal.OSRSetFromUserInput(system, f"{authority}:{code}".encode()) == 0:
        wkt, proj = export(gdal.OSRExportToWkt, system), export(gdal.OSRExportToProj4, system)
        if proj and len(wkt) <= 2048:
            rows.setdefault(int(code), f"{code}\t{authority}\t{wkt}\t{with_datum_shift(proj, authority, code)}\n")
with open(os.path.join(os.path.dirname(__file__), "systems.tsv.gz"), "wb") as out:
    out.write(gzip.compress("".join(rows[code] for code in sorted(rows)).encode(), mtime=0))
