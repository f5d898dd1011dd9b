# What a machine does to a node, for tests that source this: a disk that fills, descriptors that run out, clients that
# stall. Each function goes on until the node dies; $node, $port and $dir are the test's.

# Fills the disk for a moment, again and again.
fill() {
  set +e
  while kill -0 "$node"; do
    fallocate -l "$(df --output=avail -B1 "$dir/disk" | tail -1)" "$dir/disk/filler"
    sleep "0.$((RANDOM % 4))"
    rm -f "$dir/disk/filler"
    sleep "0.$((RANDOM % 8))"
  done
}
# Opens more connections than the node has descriptors for, and lets them go.
crowd() {
  set +e
  while kill -0 "$node"; do
    for fd in $(seq 20 220); do eval "exec $fd<>/dev/tcp/127.0.0.1/$port" || break; done
    sleep "0.$((RANDOM % 5))"
    for fd in $(seq 20 220); do eval "exec $fd>&-"; done
    sleep "0.$((RANDOM % 8))"
  done
}
# Clients that ask for much and read nothing, and those that send half of a message; a row that they lock is let go
# when they are terminated.
stall() {
  set +e
  local hello='\0\0\0\51\0\3\0\0user\0postgres\0database\0postgres\0\0'
  local ask="update pgbench_branches set filler = 'stalled' where bid = 1 returning (select string_agg(repeat('x', 1000), '') from generate_series(1, 50000))"
  while kill -0 "$node"; do
    exec 8<>"/dev/tcp/127.0.0.1/$port" 9<>"/dev/tcp/127.0.0.1/$port"
    printf "${hello}Q\0\0\0\\$(printf %o $((${#ask} + 5)))%s\0" "$ask" >&8
    printf "${hello}Q\0\0\1\0insert into" >&9
    sleep "0.$((RANDOM % 9))"
    psql -qAtc "select pg_terminate_backend(pid) from pg_stat_activity where query like '%stalled%' and pid <> pg_backend_pid()"
    exec 8>&- 9>&-
  done
}
