/**
 * Runs a lab, and runs it anew whenever one of its files is saved. Each run has its own process, timeline and verdict.
 * A reload in place would not do: connections keep their congestion control, links keep their queue, Node keeps
 * imported files, and an endless loop would stop the web UI too.
 */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { moduleFilesOf } from '../../../lab/file/module-files.ts'
import { outlineOf } from '../../../lab/inspect/outline.ts'
import { readSummary } from '../../../lab/state/journal.ts'
import { LabDirectory } from '../../../lab/state/lab-directory.ts'
import { isAlive } from '../../../lab/state/marks.ts'
import type { Topology } from '../../../lab/topology/topology.ts'
import { FAILED_ROLE } from '../../../node/base/failure-words.ts'
import type { Features } from '../../../node/features.ts'
import { withImports } from '../../../node/modules/imported-paths.ts'
import type { EntrySink, Outline, TimelineEntry } from '../../../node/watch/entries.ts'
import type { CodeMistake, CodeStatus } from '../../timeline/api-types.ts'
import { type Feed, originInOneProcess } from '../feed.ts'
import { oneProcessFeed } from '../one-process-feed.ts'
import type { LabControls } from '../service/page-source.ts'
import { failureDiagnostic, formatDiagnostic, startDiagnostic, warningDiagnostic } from './diagnostics.ts'
import { LabProcess, type RunMessage } from './lab-process.ts'
import { type Save, SaveWatcher } from './saves.ts'

/** Time without news after which a lab counts as stuck, in ms. */
const STUCK_MS = 10_000

const STUCK: CodeMistake = {
  text: `the lab has not answered for ${STUCK_MS / 1_000} s`,
  hint: 'look for an endless loop in your code',
  excerpt: [],
}

export interface LiveOptions {
  /** The lab file. */
  readonly file: string
  /** Reads the lab file again. */
  readonly read: () => Topology
  /** The state directory in which other commands find the lab. With null, they do not. */
  readonly state: string | null
  /** Virtual seconds per real second at the start of a simulation. */
  readonly pace?: number | undefined
  readonly out: Readonly<Record<'note' | 'warn' | 'detail', (text: string) => void>>
}

export class LiveFeed implements Feed {
  private readonly features: Features
  outline: Outline
  readonly origin: string
  controls: LabControls | null = null
  code: CodeStatus
  private readonly firstRun = Promise.withResolvers<void>()
  /** Also resolves if the first run has a mistake, which the page then shows. */
  readonly started: Promise<void> = this.firstRun.promise
  private topology: Topology
  private pace: number | undefined
  private readonly options: LiveOptions

  constructor(features: Features, topology: Topology, options: LiveOptions) {
    this.features = features
    this.topology = topology
    this.options = options
    this.pace = options.pace
    this.outline = outlineOf(topology)
    this.origin = originInOneProcess(topology)
    const file = basename(moduleFilesOf(features, topology)[0] ?? options.file)
    this.code = { file, state: 'starts', saves: 0, mistake: null }
  }

  async run(sink: EntrySink, signal: AbortSignal, onOutline?: (outline: Outline) => void): Promise<void> {
    const state = this.options.state ?? mkdtempSync(join(tmpdir(), 'putnext-'))
    try {
      for (;;) {
        const saved = await this.runOnce(state, sink, signal, () => onOutline?.(this.outline))
        if (saved === null) return
        const [file, saves] = [basename(saved.file), this.code.saves + 1]
        this.code = { file, saves, change: saved.change, state: 'starts', mistake: null }
      }
    } finally {
      if (this.options.state === null) rmSync(state, { recursive: true, force: true })
    }
  }

  /** @returns the save that has ended the run; null if the lab shall not run again */
  private async runOnce(
    state: string,
    sink: EntrySink,
    signal: AbortSignal,
    begin: () => void,
  ): Promise<Save | null> {
    const file = resolve(this.options.file)
    const saves = new SaveWatcher()
    // The lab file is refused while one of its modules is missing.
    saves.add([file, ...moduleFilesOf(this.features, this.topology)])
    try {
      this.topology = this.options.read()
    } catch (error) {
      this.report('stopped', startDiagnostic(error, [file]))
      return saves.next(signal)
    }
    const { topology, pace } = this
    const named = moduleFilesOf(this.features, topology)
    saves.add(named.flatMap(one => [one, `${one}.minisig`]))
    const files = [...withImports(named), file]
    saves.add(files)
    const directory = new LabDirectory(topology.name, state)
    const down = new AbortController()
    let beforeStuck = this.code
    const stuck = setTimeout(() => {
      beforeStuck = this.code
      this.report('stuck', STUCK)
    }, STUCK_MS)
    // The page keeps the former run until this one is up.
    let early: TimelineEntry[] | null = []
    const inspect = this.inspector(files)
    const take = (entries: readonly TimelineEntry[]): void => {
      sink(entries)
      for (const entry of entries) inspect(entry)
    }
    const onNotice = (update: RunMessage): void => {
      if (update.type === 'say') this.options.out.detail(update.text)
      else if (update.type === 'down') down.abort()
      else if (update.type === 'mistake') this.report('stopped', update.mistake)
      else if (update.type === 'entries')
        early === null ? take(update.entries) : early.push(...update.entries)
      else {
        stuck.refresh()
        this.pace = update.pace ?? undefined
        if (this.code.state === 'stuck') this.code = beforeStuck
        if (early === null) return
        this.attach(directory)
        begin()
        take(early)
        early = null
      }
    }
    const lab = new LabProcess({ file, topology, files, state, pace }, onNotice)
    let isStopping = false
    void lab.ended.then(exit => {
      clearTimeout(stuck)
      this.controls = null
      if (isStopping || signal.aborted || down.signal.aborted || this.code.state === 'stopped') return
      const hint = 'the terminal may show the reason'
      this.report('stopped', { text: `the lab's process has ended with ${exit}`, hint, excerpt: [] })
    })
    const saved = await saves.next(AbortSignal.any([signal, down.signal]))
    isStopping = true
    this.code = { ...this.code, state: saved !== null ? 'starts' : 'ended', mistake: null }
    await lab.stop()
    // A process that was killed has left its folder behind.
    const { owner } = readSummary(directory.journal)
    if (owner?.pid === lab.pid && !isAlive(owner!)) directory.remove()
    return saved
  }

  /** @returns a function that reports the failures and warnings of modules among the entries of one run */
  private inspector(files: readonly string[]): (entry: TimelineEntry) => void {
    let hasFailed = false
    const warned = new Set<string>()
    return entry => {
      if (entry.type !== 'mark' || hasFailed) return
      const { node, text, detail = text } = entry
      // The first failure is the cause of the others.
      hasFailed = entry.role?.[1] === FAILED_ROLE
      if (hasFailed) return this.report('runs', failureDiagnostic(`${node}: ${detail}`, files))
      // A warning comes again from other nodes and links, and with other counts.
      const key = text.replace(/\d+/g, '')
      if (entry.kind !== 'log' || warned.has(key)) return
      const diagnostic = warningDiagnostic(entry, files)
      if (diagnostic === null) return
      warned.add(key)
      // The page has room for one, and keeps the first.
      if (this.code.mistake === null) this.report('runs', diagnostic)
      else this.options.out.warn(formatDiagnostic(diagnostic))
    }
  }

  private attach(directory: LabDirectory): void {
    const { controls, outline } = oneProcessFeed(this.features, directory, this.topology)
    this.outline = outline
    this.controls = { ...controls!, abilities: () => ({ ...controls!.abilities(), pace: this.pace ?? null }) }
    this.code = { ...this.code, state: 'runs', mistake: null }
    if (this.code.saves > 0) this.options.out.note(`${this.code.file} was saved: the lab runs the new code`)
    this.firstRun.resolve()
  }

  private report(state: CodeStatus['state'], diagnostic: CodeMistake): void {
    this.code = { ...this.code, state, mistake: diagnostic }
    this.options.out.warn(formatDiagnostic(diagnostic))
    this.firstRun.resolve()
  }
}
