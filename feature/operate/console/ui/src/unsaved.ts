// Edits that exist only in the page. Whatever would discard them asks first.
import { useLayoutEffect, useState } from "preact/hooks";

const unsaved = new Set<object>();

export const confirmDiscard = () => confirm("Discard the changes that you have not saved?");

export function mayDiscard(): boolean {
  if (unsaved.size && !confirmDiscard()) return false;
  unsaved.clear();
  return true;
}

/** Guards a component's edits while it has any. Returns a function that ends the guard at once, before a navigation. */
export function useUnsaved(edited: boolean): () => void {
  const [key] = useState({});
  const release = () => void unsaved.delete(key);
  useLayoutEffect(() => {
    if (edited) unsaved.add(key);
    return release;
  }, [edited]);
  return release;
}

addEventListener("beforeunload", (event) => unsaved.size && event.preventDefault());
