import { useLayoutEffect, useState } from "preact/hooks";

/** A value that several components share. */
export class Store<T> {
  private listeners = new Set<(value: T) => void>();

  constructor(public value: T) {}

  set(value: T) {
    this.value = value;
    for (const listener of this.listeners) listener(value);
  }

  subscribe(listener: (value: T) => void) {
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }
}

/** Returns a store's value, and renders again when that changes. */
export function useStore<T>(store: Store<T>): T {
  const [, update] = useState(store.value);
  useLayoutEffect(() => store.subscribe(update), [store]);
  return store.value;
}

/** Returns a store that the browser keeps, as far as it allows. With localStorage, all tabs share it. */
export function persisted<T>(key: string, initial: T, area: "localStorage" | "sessionStorage" = "localStorage"): Store<T> {
  const name = `datapunk.${key}`;
  const read = (): T => {
    try {
      return JSON.parse(window[area].getItem(name) ?? "null") ?? initial;
    } catch {
      return initial;
    }
  };
  const store = new Store(read());
  store.subscribe((value) => {
    try {
      window[area].setItem(name, JSON.stringify(value));
    } catch {
      // The storage is full or disabled, so the value lasts until the page is closed.
    }
  });
  addEventListener("storage", (event) => event.key === name && store.set(read()));
  return store;
}
