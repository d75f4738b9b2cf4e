import type { ComponentProps, VNode } from 'preact'

/** Text in a drawing. Screen readers skip it: the name of a spot has its state, and its card has the rates. */
export const Label = (props: ComponentProps<'text'>): VNode => (
  // biome-ignore lint/a11y/noAriaHiddenOnFocusable: text takes no focus
  <text aria-hidden="true" {...props} />
)
