import { AccountDetails, Accounts } from "../application/accounts";
import { Inbox } from "../application/inbox";
import { SignInOptions } from "../application/options";
import { PrepareApp } from "../application/prepare";
import { Tabs } from "../components/input";

const tabs = [
  { label: "All users", path: "", View: Accounts },
  { label: "Inbox", path: "inbox", View: Inbox },
  { label: "Options", path: "options", View: SignInOptions },
];

/** The argument is a tab's path, or a user's ID. */
export function UsersPage({ argument }: { argument: string }) {
  const tab = tabs.find(({ path }) => path === argument);
  return (
    <PrepareApp>
      <div class="row">
        <Tabs
          label="View"
          value={tab?.label ?? ""}
          options={tabs.map(({ label }) => label)}
          onChange={(chosen) => location.assign(`#/users/${tabs.find(({ label }) => label === chosen)?.path}`)}
        />
      </div>
      {tab ? <tab.View /> : <AccountDetails id={argument} />}
    </PrepareApp>
  );
}
