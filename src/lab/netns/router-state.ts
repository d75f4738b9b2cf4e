/** The process that reroutes a lab with `routing: shortest`, as commands see it. */
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { StackError } from '../../stack/base/errors.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import type { ProcessRecord } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { endProcesses, isAlive, spawnHelper } from '../state/marks.ts'
import { FABRIC, type LabOutage, type Topology } from '../topology/topology.ts'

/** A value that the commands of a lab pass to each other in its directory. */
export class LabNote<T> {
  private readonly path: string

  constructor(directory: LabDirectory, name: string) {
    this.path = join(directory.path, `${FABRIC}.${name}`)
  }

  read(): T | undefined {
    return existsSync(this.path) ? (JSON.parse(readFileSync(this.path, 'utf8')) as T) : undefined
  }

  write(value: T | undefined): void {
    if (value === undefined) rmSync(this.path, { force: true })
    else replaceFile(this.path, JSON.stringify(value), 0o600)
  }
}

/** The faults that the routes lead around. `id` is new with each plan, even one for the same faults. */
interface RoutePlan {
  readonly id: string
  readonly outage: LabOutage
}

export const outageNote = (directory: LabDirectory): LabNote<RoutePlan> => new LabNote(directory, 'outage')

export const setOutage = (directory: LabDirectory, outage: LabOutage): void =>
  outageNote(directory).write({ id: crypto.randomUUID(), outage })

const routerNote = (directory: LabDirectory): LabNote<ProcessRecord> => new LabNote(directory, 'router')

/** The lab with the faults that its routes lead around at present. */
export function withCurrentOutage(topology: Topology, directory: LabDirectory): Topology {
  const outage = topology.routing?.mode === 'shortest' ? outageNote(directory).read()?.outage : undefined
  return outage === undefined ? topology : { ...topology, outage }
}

interface LabToRoute {
  readonly topology: Topology
  readonly directory: LabDirectory
  readonly name: string
  readonly site: { readonly mark: string }
}

export function routerState({ topology, directory }: LabToRoute): 'unused' | 'running' | 'dead' {
  if (topology.routing?.mode !== 'shortest') return 'unused'
  const record = routerNote(directory).read()
  return record !== undefined && isAlive(record) ? 'running' : 'dead'
}

/** Starts the process anew if the lab needs it. */
export async function startRouter({ topology, name, directory, site }: LabToRoute): Promise<void> {
  await stopRouter(directory)
  if (topology.routing?.mode !== 'shortest') return outageNote(directory).write(undefined)
  const args = [compiledFile('lab/router.js'), name, resolve(dirname(directory.path))]
  const { record } = spawnHelper(site.mark, args, directory.log(`${FABRIC}.router`))
  if (record === null) throw new StackError('ERR_HOST', 'cannot start the process for "routing: shortest"')
  routerNote(directory).write(record)
}

/** Time in which the process may finish changing the kernels' routes, in ms. */
const STOP_MS = 30_000

export async function stopRouter(directory: LabDirectory): Promise<void> {
  const record = routerNote(directory).read()
  if (record !== undefined) await endProcesses(() => [record].filter(isAlive), STOP_MS)
}
