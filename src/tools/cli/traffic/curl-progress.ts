/** The line that shows how far a download has come. */
import { sizeText } from '../../../stack/base/text/quantities.ts'

const INTERVAL_MS = 100
const BAR_CELLS = 24

export class DownloadProgress {
  private readonly total: number
  private startedAt = 0
  private shownAt = 0

  /** @param total - bytes; NaN if unknown */
  constructor(total: number) {
    this.total = total
  }

  /** @returns the progress line, or null if it is too soon for an update */
  update(bytes: number, now: number): string | null {
    if (this.startedAt === 0) this.startedAt = now
    if (now - this.shownAt < INTERVAL_MS && bytes !== this.total) return null
    this.shownAt = now
    const seconds = (now - this.startedAt) / 1_000
    const speed = seconds === 0 ? '' : `  ${sizeText(bytes / seconds)}/s`
    if (!(this.total > 0)) return `${sizeText(bytes)}${speed}`
    const part = Math.min(1, bytes / this.total)
    const full = Math.round(part * BAR_CELLS)
    const left = bytes === 0 ? '' : `  ${formatClock((seconds / bytes) * (this.total - bytes))} left`
    const percent = `${Math.floor(part * 100)}%`.padStart(4)
    return `${'█'.repeat(full)}${'░'.repeat(BAR_CELLS - full)}${percent}  ${sizeText(bytes)} of ${sizeText(this.total)}${speed}${left}`
  }
}

function formatClock(seconds: number): string {
  const rounded = Math.ceil(seconds)
  return `${Math.floor(rounded / 60)}:${String(rounded % 60).padStart(2, '0')}`
}
