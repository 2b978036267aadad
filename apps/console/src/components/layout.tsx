/** Presentational components: pages, cards, notices, tags, lists, meters, icons and commands. */
import type { ComponentChildren, RenderableProps, VNode } from 'preact';
import { useState } from 'preact/hooks';

interface PageProps {
  readonly title: string;
  /** Shown below the title. */
  readonly description?: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
}

export function Page({ title, description, actions, children }: PageProps): VNode {
  return (
    <>
      <header class="page-head">
        <div>
          <h1>{title}</h1>
          {description !== undefined && <p>{description}</p>}
        </div>
        {actions !== undefined && <div class="actions">{actions}</div>}
      </header>
      {children}
    </>
  );
}

interface CardProps {
  readonly title?: string;
  readonly actions?: ComponentChildren;
  readonly class?: string;
  readonly children: ComponentChildren;
}

export function Card({ title, actions, children, ...rest }: CardProps): VNode {
  return (
    <section class={`card ${rest.class ?? ''}`}>
      {(title !== undefined || actions !== undefined) && (
        <header>
          {title !== undefined && <h2>{title}</h2>}
          {actions !== undefined && <div class="actions">{actions}</div>}
        </header>
      )}
      {children}
    </section>
  );
}

/** `quiet` is for neutral information. */
export type Tone = 'good' | 'warn' | 'bad' | 'quiet';

interface NoticeProps {
  readonly tone: Tone;
  readonly title: ComponentChildren;
  readonly action?: ComponentChildren;
  readonly children?: ComponentChildren;
}

export function Notice({ tone, title, action, children }: NoticeProps): VNode {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <div>
        <strong>{title}</strong>
        {children !== undefined && <div>{children}</div>}
      </div>
      {action !== undefined && <div class="actions">{action}</div>}
    </div>
  );
}

/** A colored label. The text must carry the meaning without the color. */
export function Tag({ tone, children }: RenderableProps<{ readonly tone: Tone }>): VNode {
  return <span class={`tag ${tone}`}>{children}</span>;
}

/** Names and values in two columns. */
export function Facts({
  of,
}: {
  readonly of: readonly (readonly [string, ComponentChildren])[];
}): VNode {
  return (
    <dl class="facts">
      {of.map(([name, value]) => (
        <Fact key={name} name={name}>
          {value}
        </Fact>
      ))}
    </dl>
  );
}

/** One entry of a `<dl>`. */
export function Fact({
  name,
  children,
}: RenderableProps<{ readonly name: ComponentChildren }>): VNode {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </div>
  );
}

// Line icons in the current text color. They are decorative, and hidden from screen readers.

const PATHS = {
  overview: 'M3 13h8V3H3zM13 21h8V11h-8zM3 21h8v-6H3zM13 3v6h8V3z',
  keys: 'M4 5h7M4 12h7M4 19h7M15 5h5M15 12h5M15 19h5',
  time: 'M12 7v5l3 2M3.5 12a8.5 8.5 0 1 0 2.5-6M3.5 4v4h4',
  live: 'M3 12h4l3-8 4 16 3-8h4',
  members: 'M12 3v6M12 9 5 15M12 9l7 6M9 3h6M2.5 15h5v5h-5zM16.5 15h5v5h-5z',
  backups: 'M3 4h18v5H3zM5 9v11h14V9M10 13h4',
  locks: 'M6 11h12v9H6zM8.5 11V8a3.5 3.5 0 0 1 7 0v3',
  access: 'M12 4a4 4 0 1 0 0 8 4 4 0 0 0 0-8M4.5 20a7.5 7.5 0 0 1 15 0',
  slow: 'M4 18a9 9 0 1 1 16 0M12 14l4-5',
  copy: 'M9 9h11v11H9zM5 15H4V4h11v1',
  close: 'M6 6l12 12M18 6 6 18',
  theme: 'M12 3a9 9 0 1 0 0 18zM12 3a9 9 0 0 1 0 18',
  leave: 'M14 4H5v16h9M10 12h10M17 9l3 3-3 3',
  open: 'M9 6l6 6-6 6',
  search: 'M11 4a7 7 0 1 0 0 14 7 7 0 0 0 0-14M16.5 16.5 21 21',
} as const;

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { readonly name: IconName }): VNode {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}

/** A shell command with a copy button. */
export function Command({ children }: { readonly children: string }): VNode {
  return (
    <div class="command">
      <pre tabIndex={0}>{children}</pre>
      <CopyButton text={children} />
    </div>
  );
}

export function CopyButton({ text }: { readonly text: string }): VNode {
  const [label, setLabel] = useState('Copy');
  const copy = async (): Promise<void> => {
    setLabel((await copyToClipboard(text)) ? 'Copied' : 'Copy failed; select the text');
    setTimeout(() => setLabel('Copy'), 2_000);
  };
  return (
    <button type="button" class="small" onClick={() => void copy()}>
      <Icon name="copy" />
      <span aria-live="polite">{label}</span>
    </button>
  );
}

/** Returns false on failure. Browsers provide the clipboard only over HTTPS or on localhost. */
async function copyToClipboard(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    return false;
  }
}

/** A meter that turns amber at 80% of `limit` and red at 95%. */
export function UsageMeter(props: {
  readonly label: string;
  readonly used: number;
  readonly limit: number;
}): VNode {
  const { label, used, limit } = props;
  const range = { min: 0, optimum: 0, low: limit * 0.8, high: limit * 0.95, max: limit };
  return <meter {...range} value={used} aria-label={label} />;
}
