/** The color theme, which follows the system unless the user selects one. */
import { signal } from '@preact/signals';

export type Theme = 'auto' | 'light' | 'dark';

const NAME = 'conclave-theme';

const ORDER: readonly Theme[] = ['auto', 'light', 'dark'];

export const theme = signal<Theme>(
  ORDER.find((one) => one === localStorage.getItem(NAME)) ?? 'auto',
);

theme.subscribe((value) => {
  document.documentElement.dataset['theme'] = value;
});

export function nextTheme(): void {
  const next = ORDER[(ORDER.indexOf(theme.value) + 1) % ORDER.length] ?? 'auto';
  theme.value = next;
  localStorage.setItem(NAME, next);
}
