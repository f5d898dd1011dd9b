import { useStore } from "../store";
import { active, addTab, closeTab, maxTabs, origin, tabs } from "./session";
import type { Tab } from "./tab";

function TabButton({ tab, current }: { tab: Tab; current: boolean }) {
  const text = useStore(tab.draft).slice(0, 200).trim().replace(/\s+/g, " ");
  useStore(tab.execution);
  useStore(tab.status);
  const title = tab.origin?.name || text || "New query";
  return (
    <div class={current ? "current" : undefined}>
      <button type="button" aria-pressed={current} title={title} onClick={() => active.set(tab)}>
        {tab.busy && <span class="badge warn">{tab.running ? "running" : "open"}</span>} {title}
      </button>
      <button type="button" aria-label={`Close ${title}`} onClick={() => closeTab(tab)}>
        ×
      </button>
    </div>
  );
}

export function TabBar() {
  const [all, current] = [useStore(tabs), useStore(active)];
  useStore(origin);
  return (
    <fieldset class="tab-bar" aria-label="Tabs">
      {all.map((tab) => (
        <TabButton key={tab.id} tab={tab} current={tab === current} />
      ))}
      <button type="button" aria-label="New tab" disabled={all.length >= maxTabs} onClick={() => addTab()}>
        +
      </button>
    </fieldset>
  );
}
