/** Notices when a user saves a file. It polls, because `fs.watch` loses a file that an editor replaces by a rename. */
import { statSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { readTextOrEmpty } from '../../../node/modules/imported-paths.ts'
import type { CodeLine } from '../../timeline/api-types.ts'

/** Time between two polls, in ms. A save is complete once the files have stayed the same for this long. */
const POLL_MS = 100

function stampOf(file: string): string {
  try {
    const { ino, size, mtimeMs, ctimeMs } = statSync(file)
    return `${ino} ${size} ${mtimeMs} ${ctimeMs}`
  } catch {
    return 'missing'
  }
}

export interface Save {
  readonly file: string
  /** The first line that is new; absent if none is. */
  readonly change: CodeLine | undefined
}

function findChangedLine(before: string, after: string): CodeLine | undefined {
  const old = new Set(before.split(/\r?\n/))
  const lines = after.split(/\r?\n/)
  const at = lines.findIndex(line => !old.has(line))
  return at < 0 ? undefined : { line: at + 1, code: lines[at]!.trim().slice(0, 120) }
}

/** The state of some files at the time when each was added. */
export class SaveWatcher {
  private readonly known = new Map<string, { stamp: string; text: string }>()

  /** Call it before the files are loaded, so that no save goes unnoticed. */
  add(files: readonly string[]): void {
    for (const file of files)
      if (!this.known.has(file)) this.known.set(file, { stamp: stampOf(file), text: readTextOrEmpty(file) })
  }

  /** Resolves once files have changed, and then stayed the same. @returns null if the signal aborts first */
  async next(signal: AbortSignal): Promise<Save | null> {
    for (let before = ''; !signal.aborted; await delay(POLL_MS, null, { signal }).catch(() => {})) {
      const saved = [...this.known].flatMap(([file, { stamp }]) => (stampOf(file) === stamp ? [] : file))
      const [file] = saved
      const now = saved.map(stampOf).join()
      if (file !== undefined && now === before)
        return { file, change: findChangedLine(this.known.get(file)!.text, readTextOrEmpty(file)) }
      before = now
    }
    return null
  }
}
