/** The card of the opened spot, with its details and actions. */
import { signal, useSignal } from '@preact/signals'
import type { ComponentChildren, VNode } from 'preact'
import { useLayoutEffect, useRef } from 'preact/hooks'
import { act, problem } from '../server.ts'
import { selected } from '../state.ts'
import { closeCard, elementOf, openedSpot } from './spots.ts'

/** Distance of a card from its spot and from the window's edge, in pixels. */
const GAP = 10

/** The spot whose action is under way. In namespaces that can take seconds. */
const waitingSpot = signal<string | null>(null)

/** Puts the card beside its spot, or else below or above it, and keeps it in the window. */
function position(card: HTMLElement): void {
  const spot = elementOf(openedSpot.peek())?.getBoundingClientRect()
  if (spot === undefined) return
  const { offsetWidth: width, offsetHeight: height } = card
  const [leftMax, topMax] = [document.documentElement.clientWidth - width - GAP, innerHeight - height - GAP]
  const beside = [spot.right + GAP, spot.left - GAP - width].find(left => left >= GAP && left <= leftMax)
  const below = spot.bottom + GAP <= topMax ? spot.bottom + GAP : spot.top - GAP - height
  card.style.left = `${Math.max(GAP, beside ?? Math.min(spot.left, leftMax))}px`
  card.style.top = `${Math.max(GAP, Math.min(beside === undefined ? below : spot.top, topMax))}px`
}

interface CardProps {
  readonly title: string
  readonly note: string
  readonly children: ComponentChildren
}

export function Card({ title, note, children }: CardProps): VNode {
  const card = useRef<HTMLDivElement>(null)
  useLayoutEffect(() => {
    const element = card.current!
    const observer = new ResizeObserver(() => position(element))
    const onPress = ({ target }: Event): void => {
      if ((target as Element).closest('.card, [data-spot]') === null) openedSpot.value = null
    }
    const onKey = (event: KeyboardEvent): void => {
      if (event.key !== 'Escape') return
      event.stopPropagation()
      closeCard()
    }
    position(element)
    element.focus({ preventScroll: true })
    observer.observe(element)
    const ended = new AbortController()
    addEventListener('pointerdown', onPress, { signal: ended.signal })
    addEventListener('keydown', onKey, { signal: ended.signal, capture: true })
    return () => {
      observer.disconnect()
      ended.abort()
    }
  }, [])
  return (
    <div class="card" role="dialog" aria-label={title} tabIndex={-1} ref={card}>
      <div class="card-top">
        <h3>{title}</h3>
        <span>{note}</span>
      </div>
      {children}
      {waitingSpot.value === openedSpot.value && (
        <p class="card-waits" role="status">
          Waiting for the lab…
        </p>
      )}
      <button type="button" class="card-close" aria-label="Close" onClick={closeCard}>
        ×
      </button>
    </div>
  )
}

export type Fact = readonly [name: string, value: string]

/** Facts without a value are left out. */
export function Facts({ facts }: { readonly facts: readonly Fact[] }): VNode | null {
  const shown = facts.filter(([, value]) => value !== '')
  if (shown.length === 0) return null
  return (
    <dl>
      {shown.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Asks for an action. Once it is done, the card closes and the page returns to the present. @returns true then */
export async function perform(path: 'happen' | 'plumb', body: object): Promise<boolean> {
  const spot = openedSpot.value
  if (waitingSpot.value === spot) return false
  waitingSpot.value = spot
  const isDone = await act(path, body)
  if (waitingSpot.value === spot) waitingSpot.value = null
  if (!isDone) return false
  selected.value = null
  if (openedSpot.value === spot) closeCard()
  return true
}

interface CardFormProps {
  readonly name: string
  readonly button: string
  /** Gets the values of the fields by their names, and may throw an error for the user. */
  readonly submit: (values: Readonly<Record<string, string>>) => Promise<unknown>
  readonly children: ComponentChildren
}

/** A form that shows a refusal beside its fields, where the user can correct them. */
export function CardForm({ name, button, submit, children }: CardFormProps): VNode {
  const refusal = useSignal<string | null>(null)
  async function onSubmit(event: Event): Promise<void> {
    event.preventDefault()
    const values = [...new FormData(event.currentTarget as HTMLFormElement)]
    try {
      await submit(Object.fromEntries(values.map(([key, value]) => [key, String(value).trim()])))
      refusal.value = problem.value
      problem.value = null
    } catch (error) {
      refusal.value = (error as Error).message
    }
  }
  return (
    <form aria-label={name} autocomplete="off" onSubmit={onSubmit}>
      {children}
      <button type="submit">{button}</button>
      {refusal.value !== null && <p role="alert">{refusal.value}</p>}
    </form>
  )
}
