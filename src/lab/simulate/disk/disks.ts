/** The disks of a run's programs. They follow the calls of Node's binding for files. */
import fs from 'node:fs'
import { basename, dirname, join, sep } from 'node:path'
import { StackError } from '../../../stack/base/errors.ts'
import { type CallEnd, outsideIncarnations, type ProgramIncarnation } from '../incarnation.ts'
import type { Untyped } from '../patches.ts'
import { type BindingCall, type PathChange, readFileCall } from './file-calls.ts'
import { type CompareDepth, FolderMirror, isSameFile, statOf } from './mirror.ts'
import { MirroredFile } from './open-file.ts'
import { losePower } from './power-loss.ts'

const realpath = fs.realpathSync.native
const { O_CREAT, O_RDWR, O_TRUNC, O_WRONLY } = fs.constants

/** Most paths that the report of a power-off names. */
const LOSSES_SHOWN = 8
/** In one of this many seeds, starting with the first, a power-off loses all unsynced data. */
const SEEDS_PER_TOTAL_LOSS = 4

/** Resolves the symbolic links in the part of a path that exists; in its last name only if `isFollowed`. */
function locate(path: string, isFollowed: boolean): string {
  try {
    if (isFollowed) return realpath(path)
  } catch {}
  return dirname(path) === path ? path : join(locate(dirname(path), true), basename(path))
}

const isIn = ({ root }: FolderMirror, path: string): boolean => `${path}${sep}`.startsWith(`${root}${sep}`)

export class HostDisks {
  /** The report of each host's latest power-off that lost something. */
  readonly losses = new Map<string, string>()
  /** The power-offs so far, and the files that they have met. */
  readonly effect = { times: 0, count: 0, atRisk: 0, damaged: 0 }
  private readonly mirrors = new Map<string, FolderMirror>()
  private readonly files = new Map<number, MirroredFile>()
  /** For each host, the first reason why a power-off would spare data that a real one can lose. */
  private readonly blindSpots = new Map<string, string>()

  /** @param reason - continues "a power-off cannot be simulated, because", and says what to do */
  noteUntracked(host: string, reason: string): void {
    this.blindSpots.getOrInsert(host, reason)
  }

  /** Returns the error for a power-off of this host, if it would be kinder than a real one. */
  refusalFor(host: string): Error | undefined {
    const reason = this.blindSpots.get(host)
    if (reason === undefined) return undefined
    return new StackError(
      'ERR_NOT_SUPPORTED',
      `host ${host}: a power-off cannot be simulated, because ${reason}. To let this data survive, set expect: ['untracked']`,
    )
  }

  add(host: string, folder: string): void {
    this.mirrors.set(host, new FolderMirror(host, realpath(folder)))
  }

  /** @returns a line for the host's log, if something was lost */
  losePower({ name, random }: ProgramIncarnation, seed: number): string | undefined {
    const mirror = this.mirrors.get(name)
    if (mirror === undefined) return undefined
    // The mirror must not follow the calls that write it back.
    this.mirrors.delete(name)
    this.effect.times++
    this.effect.count += mirror.changedFiles
    this.effect.atRisk += mirror.filesAtRisk
    const isTotal = seed % SEEDS_PER_TOTAL_LOSS === 1
    const lost = losePower(mirror, isTotal ? null : random)
    this.effect.damaged += lost.length
    this.add(name, mirror.root)
    if (lost.length === 0) return undefined
    const more = lost.length > LOSSES_SHOWN ? `; and ${lost.length - LOSSES_SHOWN} more` : ''
    this.losses.set(name, `putnext: after the power-off, ${lost.slice(0, LOSSES_SHOWN).join('; ')}${more}`)
    return this.losses.get(name)
  }

  /** Prepares for a call of the binding that starts now. */
  begin(incarnation: ProgramIncarnation, name: string, args: Untyped[]): CallEnd | undefined {
    const guarded = <T>(work: () => T): T | undefined => {
      try {
        return outsideIncarnations(work)
      } catch (cause) {
        this.abandon(incarnation.name, (cause as Error).message)
        return undefined
      }
    }
    const call = readFileCall(name, args)
    const end = call && guarded(() => this.follow(this.mirrors.get(incarnation.name), call))
    return end && (outcome => guarded(() => end(outcome)))
  }

  /** Stops following a host's files. That matters only if its power fails later. */
  private abandon(host: string, reason: string): void {
    const mirror = this.mirrors.get(host)
    this.noteUntracked(host, reason)
    this.mirrors.delete(host)
    for (const [fd, file] of this.files) if (file.mirror === mirror) this.files.delete(fd)
  }

  /** @param mirror - that of the caller; none for the test's body */
  private follow(mirror: FolderMirror | undefined, call: BindingCall): CallEnd | undefined {
    if (call.kind === 'open') return this.open(mirror, call.path, call.flags)
    if (call.kind === 'change') return this.change(mirror, call.path, call.scope)
    if (call.kind === 'copy') return this.copy(mirror, call.from, call.to, call.what)
    if (call.kind === 'rename' || call.kind === 'link')
      return this.name(mirror, call.kind, call.from, call.to)
    const file = this.files.get(call.fd)
    if (file === undefined) return undefined
    if (call.kind === 'sync') {
      const end = file.beginSync()
      return outcome => end(outcome !== undefined)
    }
    if (call.kind === 'read')
      return outcome => {
        if (outcome) file.position += call.count(outcome.result)
      }
    if (call.kind === 'resize') {
      const record = file.resize(call.size)
      return outcome => outcome && record()
    }
    const data = call.data()
    const record = file.write(data, call.position)
    return outcome => outcome && record(outcome.result ?? data.length)
  }

  private open(mirror: FolderMirror | undefined, path: string, flags: number): CallEnd {
    const isChange = (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) !== 0
    const end = isChange ? this.change(mirror, path, 'content', flags & O_TRUNC ? 'all' : 'size') : undefined
    return outcome => {
      if (outcome === undefined) return
      const fd: number = outcome.result.fd ?? outcome.result
      this.files.delete(fd)
      const real = locate(path, true)
      if (mirror === undefined || !isIn(mirror, real)) return end?.(outcome)
      const entry = mirror.compare(real, 'name', isChange)
      if (entry === undefined) return
      if (flags & O_TRUNC) entry.resize(0)
      this.files.set(fd, new MirroredFile(mirror, entry, fd, flags))
    }
  }

  /** Finds the effects of a call by comparing the path with its mirror, before and after. */
  private change(
    mirror: FolderMirror | undefined,
    path: string,
    scope: PathChange,
    depth: CompareDepth = scope === 'name' ? 'name' : 'all',
  ): CallEnd {
    const before = locate(path, scope === 'content')
    const kindBefore = statOf(before)?.kind
    if (mirror && isIn(mirror, before)) mirror.compare(before, depth, false)
    return outcome => {
      const real = locate(path, scope === 'content')
      if (mirror && isIn(mirror, real)) return void mirror.compare(real, depth, true)
      const kind = statOf(real)?.kind
      if (outcome && mirror === undefined) {
        for (const other of this.mirrors.values()) if (isIn(other, real)) other.exempt(real)
      } else if (outcome && mirror && (kind !== kindBefore || (scope !== 'name' && kind === 'file')))
        this.noteOutside(mirror, path)
    }
  }

  private copy(mirror: FolderMirror | undefined, from: string, to: string, scope: PathChange): CallEnd {
    const end = this.change(mirror, to, scope)
    return outcome => {
      const target = locate(to, scope === 'content')
      // Copying a file to itself does nothing.
      if (outcome && mirror && isIn(mirror, target) && !isSameFile(locate(from, true), target))
        mirror.copyOver(target)
      end(outcome)
    }
  }

  private name(mirror: FolderMirror | undefined, call: 'rename' | 'link', from: string, to: string): CallEnd {
    const [source, target] = [locate(from, false), locate(to, false)]
    const isLink = call === 'link'
    const ends = [this.change(mirror, to, 'tree')]
    if (!isLink || (mirror && isIn(mirror, source))) ends.push(this.change(mirror, from, 'tree'))
    return outcome => {
      if (outcome === undefined) return
      if (mirror && isIn(mirror, source) && isIn(mirror, target)) mirror.name(call, source, target)
      else for (const end of ends) end(outcome)
    }
  }

  private noteOutside({ host }: FolderMirror, path: string): void {
    // The standard streams may be redirected to files.
    if (/^\/(dev\/(std|fd\/)|proc\/)/.test(path)) return
    this.noteUntracked(
      host,
      `it has changed ${path}, which is outside its folder. Keep its files in PUTNEXT_DATA`,
    )
  }
}
