/** The map's layout, with room for the labels of a moment. Rooms only grow, so that changing rates move nothing. */
import type { Outline } from '../../../node/watch/entries.ts'
import type { CanvasSize } from '../../map/geometry.ts'
import { nameLines, settingLines, textSize } from '../../map/labels.ts'
import { DETAILED_MAX, layOutMap, linkId, type MapLayout } from '../../map/layout.ts'
import type { LabelLine } from './appearance.ts'

/** Most cables of a map that writes rates beside them, and whose traffic moves smoothly. */
const LABELLED_MAX = 24
/** The lines that traffic adds to a label, as wide as they get. */
const TRAFFIC = ['88.8 Mbit/s', '888/s lost', '88.8 KiB in transit']

export const isCrowdedLab = ({ nodes, links }: Outline): boolean =>
  nodes.length > DETAILED_MAX ||
  links.flatMap(({ kind, ends }) => (kind === 'pair' ? ends.slice(1) : ends)).length > LABELLED_MAX

export class LabelledMap {
  layout: MapLayout
  private readonly rooms = new Map<string, CanvasSize>()

  constructor(outline: Outline, aspect: number) {
    for (const link of isCrowdedLab(outline) ? [] : outline.links) {
      const traffic = link.kind === 'segment' ? [] : TRAFFIC.slice(0, link.impair ? 3 : 1)
      this.rooms.set(
        linkId(link.name),
        textSize([...nameLines(link, outline.links), ...settingLines(link.impair), ...traffic]),
      )
    }
    this.layout = layOutMap(outline, aspect, this.rooms)
  }

  fit(labels: readonly { readonly id: string; readonly lines: readonly LabelLine[] }[]): MapLayout {
    let hasGrown = false
    for (const { id, lines } of labels) {
      const { width, height } = textSize(lines.map(({ text }) => text))
      const room = this.rooms.get(id) ?? textSize([])
      if (width <= room.width && height <= room.height) continue
      this.rooms.set(id, { width: Math.max(width, room.width), height: Math.max(height, room.height) })
      hasGrown = true
    }
    if (hasGrown) this.layout = this.layout.withLabelSizes(this.rooms)
    return this.layout
  }
}
