/**
 * The programs that were started on a node from outside: by `exec` and `spawn` of a test, `putnext run` or `putnext exec
 * --node`. Each has a file in the lab's folder. By it a fault finds those that are not in the node's namespace, and
 * their starters learn that a fault has ended them.
 */
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { readText } from '../../stack/host/privilege.ts'
import { descendantsOf, statFields } from '../../stack/host/process/processes.ts'
import type { ProcessRecord } from './journal.ts'
import { LabDirectory } from './lab-directory.ts'
import { isAlive, recordOf } from './marks.ts'

export interface EnrolledProgram {
  /** True if a fault of the node has ended the program, or is ending it. */
  wasKilledByFault(): boolean
  /** Call it at the program's exit. @returns the same */
  leave(): boolean
}

/** @returns false if the lab has gone */
export function makeProgramsFolder(directory: LabDirectory, node: string): boolean {
  try {
    mkdirSync(directory.programs(node))
  } catch {
    // It exists, or the lab has gone.
  }
  return directory.exists
}

/** Makes a process and its descendants programs of a node. */
export function enrolProgram(directory: LabDirectory, node: string, pid: number): EnrolledProgram {
  const record = recordOf(pid)
  if (record === null) return { wasKilledByFault: () => false, leave: () => false }
  const file = join(directory.programs(node), `${pid}-${record.startTime}`)
  if (makeProgramsFolder(directory, node)) writeFileSync(file, '')
  let wasHitAtExit: boolean | undefined
  const wasKilledByFault = (): boolean => wasHitAtExit ?? !existsSync(file)
  return {
    wasKilledByFault,
    leave() {
      wasHitAtExit = wasKilledByFault()
      rmSync(file, { force: true })
      return wasHitAtExit
    },
  }
}

/** @returns a function that enrols a process with the node of this control socket; null unless that is in a lab */
export function enrollerAt(socket: string): ((pid: number) => EnrolledProgram) | null {
  const directory = new LabDirectory(basename(dirname(socket)), dirname(dirname(socket)))
  return directory.readTopology() && (pid => enrolProgram(directory, basename(socket, '.sock'), pid))
}

function enrolled(directory: LabDirectory, node: string): ProcessRecord[] {
  const folder = directory.programs(node)
  return (existsSync(folder) ? readdirSync(folder) : [])
    .flatMap(name => {
      const [, pid, startTime] = /^(\d+)-(.*)$/.exec(name) ?? []
      return startTime === undefined ? [] : { pid: Number(pid), startTime }
    })
    .filter(isAlive)
}

/** Call it before a fault ends a node's programs. One that has failed before keeps its file. @returns the others */
export function markProgramsKilled(directory: LabDirectory, node: string): ProcessRecord[] {
  const records = enrolled(directory, node)
  for (const { pid, startTime } of records)
    rmSync(join(directory.programs(node), `${pid}-${startTime}`), { force: true })
  return records
}

/** The parent of a guest's program adopts its daemons, and has no other children. See native-shims/guest.c. */
function reaperOf({ pid }: ProcessRecord): ProcessRecord[] {
  const parent = Number(statFields(pid)?.[1])
  const record = readText(`/proc/${parent}/comm`).trim() === 'guest-keeper' ? recordOf(parent) : null
  return record === null ? [] : [record]
}

/**
 * @param isEnding - a fault is about to end the programs; their owners learn that from {@link EnrolledProgram.wasKilledByFault}
 * @returns a function that lists the processes. It remembers them, since a child outlives its parent
 */
export function outsidePrograms(
  directory: LabDirectory,
  node: string,
  isEnding = false,
): () => ProcessRecord[] {
  const programs = (isEnding ? markProgramsKilled : enrolled)(directory, node)
  const reapers = programs.flatMap(reaperOf)
  const known = new Map(programs.map(record => [record.pid, record]))
  return () => {
    const seen = new Set<number>()
    for (const { pid } of [...reapers, ...known.values()].filter(isAlive))
      for (const child of seen.has(pid) ? [] : descendantsOf(pid)) {
        const record = recordOf(child)
        seen.add(child)
        if (record !== null) known.set(child, record)
      }
    return [...known.values()].filter(isAlive)
  }
}
