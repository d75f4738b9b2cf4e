/** Scrolls the lanes: to their end, to the selected event, or so that nothing moves while other events are loaded. */
import type { RowsReply } from '../../timeline/api-types.ts'
import { selected } from '../state.ts'
import { elementIdOf } from './card.tsx'
import { follows, isPointedAt, isScrolledAway, loadAround } from './position.ts'

/** Distance from an end within which the lanes count as scrolled to it, in pixels. */
const END_PX = 4
/** Distance from an end at which more events are loaded, in pixels. */
const LOAD_PX = 300

export class Scrolling {
  box: HTMLElement | null = null
  /** Called when other lines may have come into view. */
  onMoved = (): void => {}
  /** An event in view, and its place in the window before the lanes changed. */
  private kept: { readonly card: Element; readonly rect: DOMRect } | null = null
  /** The selected event that was last brought into view. */
  private revealedId: number | null = null
  private lastTop = 0

  /** Call before the lanes change. */
  remember(): void {
    this.kept = null
    if (this.box === null || follows.peek()) return
    const { top, bottom } = this.box.getBoundingClientRect()
    const chosen = document.getElementById(elementIdOf(selected.peek() ?? -1))
    for (const card of [chosen ?? [], ...this.box.querySelectorAll('.event')].flat()) {
      const rect = card.getBoundingClientRect()
      if (rect.bottom > top && rect.top < bottom) return void (this.kept = { card, rect })
    }
  }

  /** Call after the lanes have changed. */
  restore(): void {
    const { box, kept } = this
    if (box === null) return
    const isKept = kept?.card.isConnected === true
    if (isKept) {
      const { left, top } = kept.card.getBoundingClientRect()
      box.scrollBy(left - kept.rect.left, top - kept.rect.top)
    }
    const id = selected.peek()
    const card = id === null ? null : document.getElementById(elementIdOf(id))
    if (id === null && (follows.peek() || !isKept)) box.scrollTop = box.scrollHeight
    if (card !== null && (id !== this.revealedId || !isKept)) reveal(box, card)
    if (id === null || card !== null) this.revealedId = id
    this.lastTop = box.scrollTop
    this.kept = null
    this.onMoved()
  }

  /** The first and the last line in view, from 0, if all have one height. */
  linesInView(): [first: number, last: number] {
    const diagram = this.box!.querySelector('.diagram')!
    const { gridTemplateRows, rowGap, paddingTop } = getComputedStyle(diagram)
    const pitch = Number.parseFloat(gridTemplateRows) + Number.parseFloat(rowGap)
    const start = diagram.getBoundingClientRect().top + Number.parseFloat(paddingTop)
    const { top, bottom } = this.box!.getBoundingClientRect()
    return [Math.floor((top - start) / pitch), Math.floor((bottom - start) / pitch)]
  }

  /** Call when the panel has another size. */
  resized(): void {
    if (selected.peek() !== null || follows.peek()) this.restore()
    else if (this.box !== null) this.onMoved()
  }

  /** Call when the lanes have scrolled. */
  scrolled({ events, hasEarlier, hasLater }: RowsReply): void {
    // A scroll event can arrive after the plots have replaced the lanes.
    if (this.box === null) return
    const { scrollTop, scrollHeight, clientHeight } = this.box
    const by = scrollTop - this.lastTop
    const below = scrollHeight - clientHeight - scrollTop
    this.lastTop = scrollTop
    this.onMoved()
    if (by === 0 || events.length === 0) return
    isScrolledAway.value = hasLater || below > END_PX
    if (by < 0 && hasEarlier && scrollTop < LOAD_PX) loadAround(events[0]!.id)
    // The lab may have gone on since the events were loaded.
    else if (by > 0 && below < (hasLater ? LOAD_PX : END_PX) && !follows.peek()) loadAround(events.at(-1)!.id)
  }
}

/** Scrolls only the lanes, and only if the card is not well in view. A card under the pointer stays. */
function reveal(box: HTMLElement, card: HTMLElement): void {
  const corner = box.querySelector('.corner')!.getBoundingClientRect()
  const outer = box.getBoundingClientRect()
  const { left, right, top, bottom } = card.getBoundingClientRect()
  const margin = isPointedAt.peek() ? 0 : box.clientHeight / 5
  const offset = (from: number, to: number, start: number, end: number): number =>
    from >= start && to <= end ? 0 : (from + to - start - end) / 2
  box.scrollBy(
    card.matches('.across') ? 0 : offset(left, right, corner.right, outer.left + box.clientWidth),
    offset(top, bottom, corner.bottom + margin, outer.top + box.clientHeight - margin),
  )
}
