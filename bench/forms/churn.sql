-- Recent changes, as a queue has them: many rows are gone after the first one and before the last, and others have new versions.
do $$ declare name text; begin
  foreach name in array '{plain, parted, ranged, child}'::text[] loop
    execute format('delete from %s where id between 2 and :rows / 10 or id between :rows * 0.9 and :rows - 1', name);
    execute format('update %s set ts = ts + interval ''1 min'' where h = 4', name);
  end loop;
end $$;
