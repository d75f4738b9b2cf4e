/**
 * A file that an incarnation changes gets the date of that incarnation's clock. The dates are kept by inode and laid
 * over the results of `stat`, so the real files keep theirs.
 */
import fs from 'node:fs'
import { dirname, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { START_WALL_MS } from '../../../stack/machine/machine.ts'
import { outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import { fsBinding, STAT } from '../internals.ts'
import type { Patches, Untyped } from '../patches.ts'
import { mapResult } from './file-results.ts'

const { O_CREAT, O_TRUNC, S_IFMT, S_IFREG } = fs.constants
const KINDS = ['atime', 'mtime', 'ctime', 'birthtime'] as const

type Timespec = readonly [seconds: number, nanoseconds: number]
type Dates = Record<(typeof KINDS)[number], Timespec>
type StatFields = Float64Array | BigInt64Array
/** A path or a descriptor. */
type FileName = string | number

/** Effects of a call: `times` sets them explicitly, and `entry` changes the parent folder. */
type Effect = 'create' | 'write' | 'times' | 'entry'
type EffectsOf = (args: Untyped[]) => [file: unknown, ...effects: (Effect | false)[]][]

const openEffects: EffectsOf = ([path, flags]) => [
  [path, (flags & O_CREAT) !== 0 && 'create', (flags & O_TRUNC) !== 0 && 'write'],
]
const writeEffects: EffectsOf = ([file]) => [[file, 'create', 'write']]
const removeEffects: EffectsOf = ([path]) => [[path, 'entry']]
const utimesEffects: EffectsOf = ([file]) => [[file, 'times']]

/** The calls of Node's binding that change dates. */
const EFFECTS: Record<string, EffectsOf> = {
  ...{
    open: openEffects,
    openFileHandle: openEffects,
    unlink: removeEffects,
    rmdir: removeEffects,
    rmSync: removeEffects,
  },
  ...{
    writeBuffer: writeEffects,
    writeBuffers: writeEffects,
    writeString: writeEffects,
    writeFileUtf8: writeEffects,
  },
  ...{ ftruncate: writeEffects, utimes: utimesEffects, futimes: utimesEffects, lutimes: utimesEffects },
  mkdir: ([path]) => [[path, 'create']],
  copyFile: ([, path]) => [[path, 'create', 'write']],
  symlink: ([, path]) => [[path, 'create']],
  link: ([, path]) => [[path, 'entry']],
  rename: paths => paths.slice(0, 2).map(path => [path, 'entry']),
}

const toTimespec = (ms: number): Timespec => [Math.floor(ms / 1_000), Math.floor(ms % 1_000) * 1e6]
const toMs = ([seconds, nanoseconds]: Timespec): number => seconds * 1_000 + nanoseconds / 1e6
const buildDates = (dateOf: (kind: keyof Dates) => Timespec): Dates =>
  Object.fromEntries(KINDS.map(kind => [kind, dateOf(kind)])) as Dates

/** Returns the path and those of its parents that do not exist. */
const missingPaths = (path: string): string[] =>
  fs.existsSync(path) || dirname(path) === path ? [] : [path, ...missingPaths(dirname(path))]

function nameOf(file: unknown): FileName | undefined {
  if (typeof file === 'number') return file
  if (file instanceof URL) return fileURLToPath(file)
  return typeof file === 'string' || file instanceof Uint8Array ? resolve(`${Buffer.from(file)}`) : undefined
}

class FileDates {
  private readonly byInode = new Map<string, { real: Dates; simulated: Dates }>()
  private readonly realStartMs = outsideIncarnations(Date.now)

  /** Replaces the dates in a result of `stat`. */
  rewriteStat(incarnation: ProgramIncarnation, fields: StatFields): void {
    const simulated = this.update(incarnation, fields)
    const convert = fields instanceof BigInt64Array ? BigInt : Number
    for (const kind of KINDS) fields.set(simulated[kind].map(part => convert(part)) as Untyped, STAT[kind])
  }

  note(incarnation: ProgramIncarnation, file: FileName, effect: Effect): void {
    const { fstat, stat, lstat } = fsBinding.calls
    const call = typeof file === 'number' ? fstat : effect === 'create' ? lstat : stat
    try {
      const fields = outsideIncarnations(() => call(file, false, undefined, true))
      this.update(incarnation, fields, effect)
    } catch {
      // The file has been closed or removed meanwhile.
    }
  }

  private update(incarnation: ProgramIncarnation, fields: StatFields, effect?: Effect): Dates {
    const real = buildDates(kind => [Number(fields[STAT[kind]]), Number(fields[STAT[kind] + 1])])
    const inode = `${Number(fields[STAT.dev])} ${Number(fields[STAT.ino])}`
    const known = this.byInode.get(inode)
    const now = toTimespec(incarnation.machine.wallMs())
    const isKnown = known !== undefined && toMs(known.real.birthtime) === toMs(real.birthtime)
    // Native code, such as SQLite, writes unseen. Its change gets the date at which it is noticed.
    const isChanged = isKnown
      ? toMs(known.real.mtime) !== toMs(real.mtime)
      : (Number(fields[STAT.mode]) & S_IFMT) === S_IFREG && toMs(real.mtime) > this.realStartMs
    // No file from before the run is in its future.
    const capped = (kind: keyof Dates) =>
      toMs(real[kind]) < START_WALL_MS ? real[kind] : toTimespec(START_WALL_MS)
    let simulated = isKnown ? known.simulated : buildDates(capped)
    if (effect === 'create') simulated = buildDates(() => now)
    else if (effect === 'times')
      simulated = { ...simulated, atime: real.atime, mtime: real.mtime, ctime: now }
    else if (effect || isChanged) simulated = { ...simulated, mtime: now, ctime: now }
    this.byInode.set(inode, { real, simulated })
    return simulated
  }
}

/** Returns the files whose dates a call will change, if it succeeds. */
function changedFiles(all: ReturnType<EffectsOf>): [FileName, Effect][] {
  const changes: [FileName, Effect][] = []
  for (const [given, ...effects] of all) {
    const file = effects.some(Boolean) ? nameOf(given) : undefined
    if (file === undefined) continue
    if (typeof file === 'string') {
      const created = effects.includes('create') ? missingPaths(file) : []
      for (const path of created) changes.push([path, 'create'])
      const entry = effects.includes('entry') ? file : created.at(-1)
      if (entry) changes.push([dirname(entry), 'write'])
    }
    for (const effect of ['write', 'times'] as const)
      if (effects.includes(effect)) changes.push([file, effect])
  }
  return changes
}

/** Comes after `patchWork`, which starts the calls of an incarnation later, and outside it. */
export function patchFileDates(patches: Patches): void {
  const dates = new FileDates()
  const follow = (object: object, name: string, effectsOf: EffectsOf): void =>
    patches.swap(object, name, (incarnation, args, original) => {
      const changes = changedFiles(effectsOf(args))
      if (changes.length === 0) return original(...args)
      return mapResult(original, args, result => {
        for (const [file, effect] of changes) dates.note(incarnation, file, effect)
        return result
      })
    })
  for (const [name, effectsOf] of Object.entries(EFFECTS)) follow(fsBinding.calls, name, effectsOf)
  // In later releases of Node 26, one native job writes a whole file.
  if (fsBinding.calls.WriteFileJob) {
    follow(fs, 'writeFile', writeEffects)
    for (const name of ['writeFile', 'appendFile']) follow(fs.promises, name, writeEffects)
  }
  for (const name of ['stat', 'lstat', 'fstat'])
    patches.swap(fsBinding.calls, name, (incarnation, args, original) =>
      mapResult(original, args, fields => {
        if (fields) dates.rewriteStat(incarnation, fields)
        return fields
      }),
    )
}
