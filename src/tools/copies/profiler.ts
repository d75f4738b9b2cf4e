/**
 * The copy profiler. A preloaded library counts each call of memcpy by its caller. A preloaded script replaces the
 * copying calls of JavaScript, and counts them by their stack trace instead. Both write to one table in a file.
 */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { writeError } from '../../stack/host/file/write-file.ts'
import { linuxHint } from '../../stack/host/host-error.ts'
import { distFile } from '../../stack/host/package-path.ts'
import { findPreloadLibrary } from '../../stack/host/preload-library.ts'
import { readText } from '../../stack/host/privilege.ts'
import { libcName } from '../../stack/host/shim.ts'
import { LIBRARY, openLibrary, PRELOAD, refusalFile, requireOption, TABLE_VARIABLE } from './library.ts'
import { CopyOrigins } from './origins.ts'
import { buildProfile, type CopyProfile } from './profile.ts'
import { emptyTable, readRows } from './table.ts'

/** A stack trace for each shorter copy would double the CPU time of a server with small messages. */
const TRACED_BYTES = 4_096
const NODE_HINT =
  'use a Node.js for Linux that is linked dynamically with glibc, such as those from nodejs.org'
/** LD_PRELOAD has no way to quote its separators. */
const SEPARATOR = /[\s:]/

type Environment = Readonly<Record<string, string | undefined>>

interface ProfilerOptions {
  /** Shorter copies are left out. By default, none is. */
  readonly shortestBytes?: number
  /** The lines of shorter copies are sampled. */
  readonly tracedBytes?: number | undefined
}

function findLibrary(): string {
  if (process.platform !== 'linux')
    throw new StackError('ERR_NOT_SUPPORTED', 'counting copies needs Linux with glibc', { hint: linuxHint() })
  if (libcName() !== 'glibc')
    throw new StackError('ERR_NOT_SUPPORTED', 'counting copies needs Linux with glibc', { hint: NODE_HINT })
  return findPreloadLibrary(LIBRARY, 'counting copies needs')
}

/** @returns null if the profiler can work on this machine */
export function profilerProblem(): string | null {
  try {
    findLibrary()
    return null
  } catch (error) {
    return (error as Error).message
  }
}

export class CopyProfiler {
  /** The temporary folder that {@link close} removes. */
  readonly folder: string
  private readonly table: string
  private readonly preloaded: string
  private readonly option = requireOption(distFile(PRELOAD))
  private readonly shortestBytes: number
  private readonly origins: CopyOrigins

  /** @throws StackError where {@link profilerProblem} gives a reason */
  constructor({ shortestBytes = 1, tracedBytes = TRACED_BYTES }: ProfilerOptions = {}) {
    const library = findLibrary()
    this.shortestBytes = shortestBytes
    this.origins = new CopyOrigins(openLibrary(library).demangle)
    this.folder = mkdtempSync(resolve(SEPARATOR.test(tmpdir()) ? '/tmp' : tmpdir(), 'putnext-copies-'))
    this.table = join(this.folder, 'table')
    this.preloaded = SEPARATOR.test(library) ? join(this.folder, LIBRARY) : library
    try {
      if (this.preloaded !== library) symlinkSync(library, this.preloaded)
      // A sparse file would end the program with SIGBUS on a full disk.
      writeFileSync(this.table, emptyTable(shortestBytes, Math.max(shortestBytes, tracedBytes), this.option))
    } catch (error) {
      this.close()
      throw writeError(this.table, error)
    }
  }

  /** @returns the environment in which a program and all its descendants are counted */
  environment(env: Environment): Environment {
    const ahead = (word: string, name: string): string => (env[name] ? `${word} ${env[name]}` : word)
    return {
      ...env,
      [TABLE_VARIABLE]: this.table,
      LD_PRELOAD: ahead(this.preloaded, 'LD_PRELOAD'),
      NODE_OPTIONS: ahead(this.option, 'NODE_OPTIONS'),
    }
  }

  /**
   * Returns the counts so far. The program may still be running.
   * @param payloadBytes - by default, the traffic of the program's sockets
   * @throws StackError if a process could not be counted, or if none was
   */
  read(payloadBytes?: number): CopyProfile {
    const refusal = readText(refusalFile(this.table))
    if (refusal !== '')
      throw new StackError('ERR_NOT_SUPPORTED', refusal, { hint: `${NODE_HINT}, and allow addons` })
    const profile = buildProfile(readRows(this.table), {
      shortestBytes: this.shortestBytes,
      payloadBytes,
      originOf: key => this.origins.get(key),
    })
    if (profile.processes > 0) return profile
    throw new StackError(
      'ERR_NOT_SUPPORTED',
      'the command started no Node.js process that could be counted',
      {
        hint: 'Node.js must inherit LD_PRELOAD and NODE_OPTIONS; sudo, "env -i", containers and --permission prevent that',
      },
    )
  }

  close(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
