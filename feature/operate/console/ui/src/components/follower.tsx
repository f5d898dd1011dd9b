import { useRows } from "../hooks";
import { Notice } from "./layout";

const leader = "SELECT address FROM pg_datapunk.nodes WHERE role = 'leader' AND pg_is_in_recovery()";

/** Explains why a follower's figures lack most of the cluster's work. */
export function FollowerNotice() {
  const address = useRows<"address">({ sql: leader, mode: "node", every: 10 }).data?.[0]?.address;
  const message = `These are the figures of a follower. Sessions that can write run on the leader, ${address}, and show in its console.`;
  return address ? <Notice message={{ message }} /> : null;
}
