/** The spot that has the drawing's one tab stop, and the spot whose card is open. One drawing is shown at a time. */
import { signal, useComputed } from '@preact/signals'

export const focusedSpot = signal<string | null>(null)
export const openedSpot = signal<string | null>(null)

export const elementOf = (id: string | null): SVGElement | null =>
  id === null ? null : document.querySelector(`[data-spot="${CSS.escape(id)}"]`)

/** Closes the card, and gives the focus back to its spot. */
export function closeCard(): void {
  elementOf(openedSpot.value)?.focus({ preventScroll: true })
  openedSpot.value = null
}

/**
 * The attributes that make a rectangle a spot. The shapes that follow it in its group let the pointer through.
 * @param id - must not change while the component lives
 * @param name - for screen readers. It has the state but no rates, which would be read out again at each change
 */
export function useSpot(id: string, name: string): object {
  return {
    class: 'ring',
    'data-spot': id,
    role: 'button',
    tabindex: useComputed(() => (focusedSpot.value === id ? 0 : -1)).value,
    'aria-label': name,
    'aria-haspopup': 'dialog',
    'aria-expanded': useComputed(() => openedSpot.value === id).value,
  }
}
