import { acceptCompletion, autocompletion, closeCompletion, ifNotIn } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { keywordCompletionSource, PostgreSQL } from "@codemirror/lang-sql";
import { bracketMatching, syntaxHighlighting } from "@codemirror/language";
import { EditorView, keymap, lineNumbers, placeholder } from "@codemirror/view";
import { classHighlighter } from "@lezer/highlight";
import { useLayoutEffect, useRef } from "preact/hooks";
import { ServerError } from "../api";
import { completeFromCatalog } from "./completion";
import { active, origin } from "./session";
import type { Command, Execution, Tab } from "./tab";

let view: EditorView | undefined;

/** Runs the selection, or else the whole text. */
export function runEditor(explain?: Command["explain"]): boolean {
  if (!view) return false;
  const { from, to, empty } = view.state.selection.main;
  closeCompletion(view);
  active.value.execute({
    ...(empty ? { sql: view.state.doc.toString(), from: 0 } : { sql: view.state.sliceDoc(from, to), from }),
    explain,
    chart: origin.value?.chart || undefined,
  });
  return true;
}

/** Replaces the selection, and keeps the text apart from a word before it. */
export function insertText(text: string) {
  if (!view) return;
  const { from } = view.state.selection.main;
  view.dispatch(view.state.replaceSelection(/[^\s.(]/.test(view.state.sliceDoc(Math.max(0, from - 1), from)) ? ` ${text}` : text));
  view.focus();
}

/** Returns where the error of a command is in the editor, unless the text has changed. */
export function errorOffset({ command, error }: Execution): number | undefined {
  const position = error instanceof ServerError && error.fields.position;
  if (!position || command.explain || command.from === undefined || !active.value.draft.value.startsWith(command.sql, command.from)) return;
  return command.from + [...command.sql].slice(0, position - 1).join("").length;
}

const extensions = [
  keymap.of([{ key: "Mod-Enter", run: () => runEditor() }, { key: "Tab", run: acceptCompletion }, ...defaultKeymap, ...historyKeymap]),
  PostgreSQL.language,
  syntaxHighlighting(classHighlighter),
  lineNumbers(),
  history(),
  bracketMatching(),
  placeholder("Write SQL here. Ctrl+Enter runs it, or the selection."),
  autocompletion({
    icons: false,
    override: [ifNotIn(["String", "LineComment", "BlockComment"], completeFromCatalog), keywordCompletionSource(PostgreSQL, true)],
  }),
  EditorView.contentAttributes.of({ "aria-label": "SQL", tabindex: "0" }),
  EditorView.updateListener.of(({ docChanged, changes, startState, state }) => {
    if (!docChanged) return;
    let kept = 0;
    changes.iterGaps((_from, _to, length) => {
      kept += length;
    });
    if (!kept && startState.doc.length) origin.set(undefined); // it is another query now
    active.value.draft.set(state.doc.toString());
  }),
];

export function Editor({ tab }: { tab: Tab }) {
  const parent = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const { draft, execution, editorState } = tab;
    const content = editorState?.doc.toString() === draft.value ? { state: editorState } : { doc: draft.value, extensions };
    const editor = new EditorView({ parent: parent.current ?? undefined, ...content });
    view = editor;
    editor.focus();
    const stopDraft = draft.subscribe((insert) => {
      if (insert !== editor.state.doc.toString()) editor.dispatch({ changes: { from: 0, to: editor.state.doc.length, insert } });
    });
    const stopErrors = execution.subscribe((current) => {
      const anchor = current && errorOffset(current);
      // A selection stays, or the next run would take the whole text.
      if (anchor !== undefined && editor.state.selection.main.empty) editor.dispatch({ selection: { anchor }, scrollIntoView: true });
    });
    return () => {
      stopDraft();
      stopErrors();
      tab.editorState = editor.state;
      editor.destroy();
    };
  }, [tab]);
  return <div ref={parent} class="editor" />;
}
