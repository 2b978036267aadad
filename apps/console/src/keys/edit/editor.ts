/**
 * The CodeMirror editor, loaded when the first value is shown. It runs in a shadow root, where it
 * uses constructed style sheets, which the Content Security Policy allows.
 */
import { defaultKeymap, history, historyKeymap, indentWithTab } from '@codemirror/commands';
import { json } from '@codemirror/lang-json';
import { yaml } from '@codemirror/lang-yaml';
import {
  HighlightStyle,
  bracketMatching,
  codeFolding,
  foldGutter,
  foldKeymap,
  indentOnInput,
  indentUnit,
  syntaxHighlighting,
} from '@codemirror/language';
import { highlightSelectionMatches, search, searchKeymap } from '@codemirror/search';
import { EditorState, type Extension } from '@codemirror/state';
import {
  EditorView,
  drawSelection,
  highlightActiveLine,
  highlightSpecialChars,
  keymap,
  lineNumbers,
} from '@codemirror/view';
import { escapeText } from '@conclave/base';
import { tags } from '@lezer/highlight';
import type { Language } from './draft.js';

export interface EditorOptions {
  readonly text: string;
  readonly language: Language;
  /** For screen readers. */
  readonly label: string;
  /** Wrap long lines instead of scrolling horizontally. */
  readonly wraps: boolean;
  /** Null for a read-only editor. */
  readonly onChange: ((text: string) => void) | null;
  readonly hasFocus?: boolean;
  /** Called on Ctrl+S, or Cmd+S on macOS. */
  readonly onSave?: () => void;
  /** Called before text with CRLF is pasted or dropped. The editor converts it to LF. */
  readonly onCrlfPaste?: () => void;
}

export interface Editor {
  show(text: string): void;
  destroy(): void;
}

/** Longer texts get no highlighting or folding, because parsing them is too slow. */
const HIGHLIGHT_CHARS_MAX = 2_000_000;

export function openEditor(root: ShadowRoot, options: EditorOptions): Editor {
  const { text, onChange } = options;
  const view = new EditorView({
    root,
    parent: root,
    state: EditorState.create({ doc: text, extensions: buildExtensions(options) }),
  });
  if (options.hasFocus === true) view.focus();
  return {
    show(next) {
      const { doc } = view.state;
      if (onChange !== null && doc.toString() === next) return;
      view.dispatch({ changes: { from: 0, to: doc.length, insert: next } });
    },
    destroy: () => view.destroy(),
  };
}

function buildExtensions(options: EditorOptions): Extension[] {
  const { text, language, label, wraps, onChange, onSave } = options;
  const hasLines = onChange !== null || text.trimEnd().includes('\n');
  const isHighlighted = language !== 'text' && text.length <= HIGHLIGHT_CHARS_MAX;
  return [
    EditorView.contentAttributes.of({ 'aria-label': label, spellcheck: 'false' }),
    highlightSpecialChars({ render: renderSpecialChar }),
    EditorView.clipboardInputFilter.of((pasted) => {
      if (pasted.includes('\r\n')) options.onCrlfPaste?.();
      return pasted;
    }),
    search({ top: true }),
    highlightSelectionMatches(),
    THEME,
    ...(hasLines ? [lineNumbers()] : []),
    ...(wraps ? [EditorView.lineWrapping] : []),
    ...(isHighlighted
      ? [language === 'json' ? json() : yaml(), HIGHLIGHTING, codeFolding(), foldGutter(FOLDS)]
      : []),
    ...(onChange === null ? READ_ONLY : editing(onChange)),
    ...(onSave === undefined ? [] : [saving(onSave)]),
    keymap.of([...defaultKeymap, ...historyKeymap, ...searchKeymap, ...foldKeymap]),
  ];
}

function saving(onSave: () => void): Extension {
  const run = (): boolean => {
    onSave();
    return true;
  };
  return keymap.of([{ key: 'Mod-s', preventDefault: true, run }]);
}

const READ_ONLY: readonly Extension[] = [
  EditorState.readOnly.of(true),
  EditorView.editable.of(false),
  EditorView.contentAttributes.of({ tabindex: '0', role: 'textbox', 'aria-readonly': 'true' }),
];

function editing(onChange: (text: string) => void): Extension[] {
  return [
    history(),
    drawSelection(),
    highlightActiveLine(),
    indentOnInput(),
    bracketMatching(),
    indentUnit.of('  '),
    keymap.of([indentWithTab]),
    EditorView.domEventHandlers({ beforeinput: insertText }),
    EditorView.updateListener.of((update) => {
      if (update.docChanged) onChange(update.state.doc.toString());
    }),
  ];
}

/**
 * Inserts typed text directly. When text replaces highlighted text, browsers otherwise preserve the
 * colors with inline styles, which the Content Security Policy forbids.
 */
function insertText(event: InputEvent, view: EditorView): boolean {
  const { inputType, data, isComposing } = event;
  if (inputType !== 'insertText' || data === null || isComposing) return false;
  event.preventDefault();
  view.dispatch(view.state.replaceSelection(data), {
    userEvent: 'input.type',
    scrollIntoView: true,
  });
  return true;
}

/** Renders invisible and control characters as escape sequences. */
function renderSpecialChar(code: number, description: string | null): HTMLElement {
  const mark = document.createElement('span');
  mark.className = 'odd';
  mark.textContent = escapeText(String.fromCodePoint(code));
  mark.title = description ?? 'control character';
  return mark;
}

const FOLDS = {
  markerDOM(isOpen: boolean): HTMLElement {
    const mark = document.createElement('span');
    mark.className = 'fold';
    mark.textContent = isOpen ? '⌄' : '›';
    mark.title = isOpen ? 'Fold' : 'Unfold';
    return mark;
  },
};

const HIGHLIGHTING = syntaxHighlighting(
  HighlightStyle.define([
    { tag: tags.propertyName, color: 'var(--code-name)' },
    { tag: tags.definition(tags.propertyName), color: 'var(--code-name)' },
    { tag: [tags.string, tags.content], color: 'var(--text)' },
    { tag: [tags.number, tags.bool, tags.null], color: 'var(--code-literal)' },
    { tag: [tags.comment, tags.punctuation, tags.separator, tags.bracket], color: 'var(--muted)' },
  ]),
);

const THEME = EditorView.theme({
  '&': {
    maxHeight: 'inherit',
    color: 'var(--text)',
    backgroundColor: 'transparent',
    fontSize: '0.92em',
  },
  // The page draws the focus outline, because it would be clipped inside the editor.
  '&.cm-focused': { outline: 'none' },
  '.cm-content, .cm-gutter': { minHeight: 'var(--code-min, 0)' },
  '.cm-scroller': { fontFamily: 'var(--mono)', lineHeight: '1.55' },
  '.cm-content': { padding: '0.5rem 0', caretColor: 'var(--text)' },
  '.cm-line': { padding: '0 0.75rem' },
  '.cm-gutters': { border: '0', backgroundColor: 'transparent', color: 'var(--muted)' },
  '.cm-lineNumbers .cm-gutterElement': { minWidth: '2rem' },
  '.cm-activeLine, .cm-activeLineGutter': { backgroundColor: 'var(--sunken)' },
  '.cm-cursor': { borderLeftColor: 'var(--text)' },
  '&.cm-focused > .cm-scroller > .cm-selectionLayer .cm-selectionBackground, .cm-selectionBackground':
    { backgroundColor: 'var(--link-soft)' },
  '.cm-foldPlaceholder': {
    border: '0',
    backgroundColor: 'var(--sunken)',
    color: 'var(--link)',
  },
  '.fold': { cursor: 'pointer', padding: '0 0.2rem' },
  '.odd': { color: 'var(--warn)', backgroundColor: 'var(--warn-soft)' },
  '.cm-panels': { border: '0', backgroundColor: 'var(--sunken)', color: 'var(--text)' },
  '.cm-panels-top': { borderBottom: '1px solid var(--line)' },
  '.cm-textfield, .cm-button': {
    border: '1px solid var(--line)',
    borderRadius: '5px',
    background: 'var(--surface)',
    color: 'var(--text)',
  },
  '.cm-searchMatch': { backgroundColor: 'var(--warn-soft)' },
  '.cm-searchMatch-selected': { outline: '1px solid var(--warn)' },
  '.cm-selectionMatch': { backgroundColor: 'var(--sunken)' },
});
