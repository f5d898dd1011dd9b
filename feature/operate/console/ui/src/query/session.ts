// The editor's tabs. Their texts outlast a reload.
import { chosenZone, database, login } from "../state";
import { persisted, Store } from "../store";
import { remember } from "./history";
import { type Command, type Origin, Tab } from "./tab";

export const maxTabs = 8;

const stored = persisted("tabs", { texts: [""], active: 0 }, "sessionStorage");
const store = () => stored.set({ texts: tabs.value.map((tab) => tab.draft.value), active: tabs.value.indexOf(active.value) });

function newTab(text = "") {
  const tab = new Tab(text);
  tab.draft.subscribe(store);
  return tab;
}

export const tabs = new Store(stored.value.texts.map(newTab));
export const active = new Store(tabs.value[stored.value.active] ?? newTab());
/** The origin of the active tab. */
export const origin = new Store<Origin | undefined>(undefined);
origin.subscribe((value) => {
  active.value.origin = value;
});
active.subscribe((tab) => {
  origin.set(tab.origin);
  store();
});

export const mayLeaveSession = (leaving = tabs.value) =>
  !leaving.some((tab) => tab.busy) || confirm("This cancels the editor's statement and rolls back its transaction. Continue?");

export function addTab(text = "") {
  const tab = newTab(text);
  tabs.set([...tabs.value, tab]);
  active.set(tab);
}

/** Its text stays in the history, or else the user is asked. */
export function closeTab(tab: Tab) {
  if (!mayLeaveSession([tab])) return false;
  const text = tab.draft.value;
  if (text.trim() && !remember(text) && !confirm("The history does not keep this tab's text. Discard it?")) return false;
  tab.endSession();
  const at = tabs.value.indexOf(tab);
  const rest = tabs.value.length > 1 ? tabs.value.toSpliced(at, 1) : [newTab()];
  tabs.set(rest);
  active.set(tab === active.value ? (rest[Math.max(0, at - 1)] ?? tab) : active.value);
  return true;
}

const makeRoom = (tab: Tab) =>
  confirm(`The editor has ${maxTabs} tabs. Close this one?\n\n${tab.draft.value.slice(0, 200)}`) && closeTab(tab);

/** Shows a text in the tab that has it, in an empty one, or in a new one. If there are too many, that replaces the first idle one. */
export function openInEditor(sql: string, saved?: Origin) {
  const idle = tabs.value.filter((tab) => !tab.busy);
  const reused = idle.find((tab) => tab.draft.value === sql) ?? idle.find((tab) => !tab.draft.value.trim());
  if (reused) {
    active.set(reused);
    reused.draft.set(sql);
  } else if (tabs.value.length < maxTabs || makeRoom(idle[0] ?? active.value)) addTab(sql);
  else return false;
  origin.set(saved);
  location.hash = "/query";
  return true;
}

export function runInEditor(command: Command) {
  if (openInEditor(command.sql)) active.value.execute(command);
}

function reset() {
  for (const tab of tabs.value) {
    tab.endSession();
    tab.execution.set(undefined);
    tab.origin = undefined;
  }
  origin.set(undefined);
}

const author = persisted("author", login.value?.user, "sessionStorage");
login.subscribe((current) => {
  reset();
  if (current && current.user !== author.value) {
    tabs.set([]);
    addTab();
  }
  author.set(current?.user ?? author.value);
});
database.subscribe(reset);
chosenZone.subscribe(() => {
  for (const tab of tabs.value) if (!tab.busy) tab.zone.set(undefined); // its session follows before the next statement
});
addEventListener("pagehide", () => {
  for (const tab of tabs.value) {
    tab.endSession();
    if (login.value) remember(tab.draft.value); // the browser's tab may be closing
  }
});
addEventListener("beforeunload", (event) => tabs.value.some((tab) => tab.busy) && event.preventDefault());
