-- Security labels, with the names of their objects.

CREATE VIEW pg_seclabels AS
SELECT l.objoid, l.classoid, l.objsubid,
       CASE WHEN l.objsubid <> 0 THEN 'column' WHEN t.typtype = 'd' THEN 'domain' ELSE o.type END AS objtype,
       coalesce(c.relnamespace, p.pronamespace, t.typnamespace, CASE WHEN o.type = 'schema' THEN l.objoid END) AS objnamespace,
       CASE WHEN c.oid IS NOT NULL THEN c.oid::regclass::text || coalesce('.' || a.attname::text, '')
            WHEN p.oid IS NOT NULL THEN CASE WHEN pg_function_is_visible(p.oid) THEN '' ELSE p.pronamespace::regnamespace::text || '.' END
                                        || quote_ident(p.proname) || '(' || pg_get_function_arguments(p.oid) || ')'
            WHEN t.oid IS NOT NULL THEN t.oid::regtype::text
            ELSE o.identity END COLLATE "C" AS objname,
       l.provider, l.label
FROM (SELECT objoid, classoid, objsubid, provider, label FROM pg_seclabel
      UNION ALL SELECT objoid, classoid, 0, provider, label FROM pg_shseclabel) l
     CROSS JOIN LATERAL pg_identify_object(l.classoid, l.objoid, 0) o
     LEFT JOIN pg_class c ON l.classoid = 'pg_class'::regclass AND c.oid = l.objoid
     LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = l.objsubid
     LEFT JOIN pg_proc p ON l.classoid = 'pg_proc'::regclass AND p.oid = l.objoid
     LEFT JOIN pg_type t ON l.classoid = 'pg_type'::regclass AND t.oid = l.objoid;
