import { type ComponentChildren, Fragment } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Store, useStore } from "../store";
import { confirmDiscard } from "../unsaved";

/** The open dialog lives outside its page, so that it keeps its subject when the rows beneath it change. */
const current = new Store<{ title: string; content: ComponentChildren } | undefined>(undefined);

export const openDialog = (title: string, content: ComponentChildren) => current.set({ title, content });
export const closeDialog = () => document.querySelector("dialog")?.close(); // returns the focus

/** The text areas in which the user has typed. */
const typedIn = new WeakSet<object>();
addEventListener("input", ({ target }) => target instanceof HTMLTextAreaElement && typedIn.add(target));

/** Escape also closes a list of suggestions, so it is easily pressed once too often. */
function keepTexts(event: Event & { currentTarget: HTMLElement }) {
  const typed = [...event.currentTarget.querySelectorAll("textarea")].some((area) => typedIn.has(area));
  if (typed && event.cancelable && !confirmDiscard()) event.preventDefault();
}

export function DialogHost() {
  const shown = useStore(current);
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => dialog.current?.showModal(), [shown]);
  useLayoutEffect(() => () => current.set(undefined), []);
  if (!shown) return null;
  // The event comes late, when another dialog may have opened.
  const forget = () => dialog.current?.open || current.set(undefined);
  return (
    <dialog ref={dialog} aria-label={shown.title} onClose={forget} onCancel={keepTexts}>
      <h2>{shown.title}</h2>
      <Fragment key={shown}>{shown.content}</Fragment>
    </dialog>
  );
}

export function DialogButtons({ children }: { children?: ComponentChildren }) {
  return (
    <div class="row end">
      <button type="button" onClick={closeDialog}>
        {children ? "Cancel" : "Close"}
      </button>
      {children}
    </div>
  );
}
