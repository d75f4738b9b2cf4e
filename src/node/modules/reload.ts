/** Replaces the running instances of an edited module: all instances on a node, or none. */

import { StackError } from '../../stack/base/errors.ts'
import { failedInstancesOn, isStopper } from '../../stack/checks/failed-instances.ts'
import { type HostedDriver, hostedDrivers } from '../../stack/checks/hosted-driver.ts'
import { dismiss, openSuccessor, takeOver } from '../../stack/checks/replace.ts'
import type { AnyDriver, AnyModule, AnyQueue } from '../../stack/streams/module.ts'
import type { Runtime } from '../../stack/streams/runtime.ts'
import { checkInstall, isProtocol, protocolHosts } from '../../stack/transport/custom.ts'

/** The outcome of a reload for the instances of one module. */
export interface Reloaded {
  readonly module: string
  /** Number of instances that were replaced. */
  readonly instances: number
  /** Number of instances that already ran this version. */
  readonly current: number
  /** Number of instances restored after a fault had removed them. */
  readonly restored: number
  /** Number of new instances that have failed at once. */
  readonly fallen: number
  readonly kind?: 'congestion' | 'protocol' | 'queue'
  /** What keeps an old version of the file or of its imports. Absent if there are none. */
  readonly warnings?: readonly string[]
}

/** A connection keeps the version of a congestion control that it has, so nothing is replaced. */
export function reloadedControl({ name }: { readonly name: string }): Reloaded {
  return { module: name, kind: 'congestion', instances: 0, current: 0, restored: 0, fallen: 0 }
}

/** A protocol that the key `replace` does not name is loaded like a module without instances. */
export function unlessIdle(runtime: Runtime, reloaded: Reloaded): Reloaded {
  const { kind, ...plain } = reloaded
  return kind === 'protocol' && !protocolHosts.get(runtime)?.installed.has(plain.module) ? plain : reloaded
}

/** A link keeps the version of its queue until its impairment changes. */
export const reloadedQueue = (queue: { readonly name: string }): Reloaded => ({
  ...reloadedControl(queue),
  kind: 'queue',
})

interface Change {
  readonly old: AnyQueue
  readonly fresh: AnyQueue
}

/** The links whose drivers have the names of these modules. */
function driversOf(
  runtime: Runtime,
  modules: readonly AnyModule[],
): { host: HostedDriver; info: AnyDriver }[] {
  return [...runtime.streams].flatMap(stream => {
    const host = hostedDrivers.get(stream)
    const info = host && modules.find(({ name }) => name === host.info.name)
    return info ? { host, info: info as AnyDriver } : []
  })
}

/**
 * Restarts the drivers that are outdated or have failed. If one does not open, all return to their old versions.
 * @returns the links' drivers, each with the field of {@link Reloaded} that counts it
 */
function restartDrivers(runtime: Runtime, modules: readonly AnyModule[]) {
  const drivers = driversOf(runtime, modules).map(({ host, info }) => {
    const field = host.hasFailed ? 'restored' : host.info === info ? 'current' : 'instances'
    return { host, info, old: host.info, field }
  })
  try {
    for (const { host, info, field } of drivers) if (field !== 'current') host.restart(info)
  } catch (error) {
    for (const { host, old, field } of drivers)
      if (field === 'instances' && host.info !== old) host.restart(old)
    throw error
  }
  return drivers
}

/** Opens a new instance for each one that has failed or is outdated. @returns also the others */
function openSuccessors(
  runtime: Runtime,
  modules: readonly AnyModule[],
): { changes: Change[]; current: AnyQueue[] } {
  for (const info of modules) if (isProtocol(info)) checkInstall(runtime, info.definition)
  for (const { host, info } of driversOf(runtime, modules)) host.check(info)
  const byName = new Map(modules.map(info => [info.name, info]))
  const changes: Change[] = []
  const current: AnyQueue[] = []
  const olds = [...runtime.streams].flatMap(stream => [
    ...stream.instances().flatMap(({ queue }) => (isStopper(queue) ? [] : queue)),
    // Each faulted module returns below its former upper neighbour, so restore them in reverse order of removal.
    ...failedInstancesOn(stream).toReversed(),
  ])
  try {
    for (const old of olds) {
      const info = byName.get(old.info.name)
      if (info === old.info && !old.removed) current.push(old)
      else if (info !== undefined) changes.push({ old, fresh: open(old, info) })
    }
  } catch (error) {
    for (const { fresh } of changes) dismiss(fresh)
    throw error
  }
  return { changes, current }
}

/** The running instances that a reload of these modules would replace. */
export function outdatedInstances(runtime: Runtime, modules: readonly AnyModule[]): AnyQueue[] {
  return [...runtime.streams]
    .flatMap(stream => stream.instances().map(({ queue }) => queue))
    .filter(({ info }) => modules.some(one => one.name === info.name && one !== info))
}

/** Throws as {@link replaceInstances} would, and replaces nothing. */
export function trySuccessors(runtime: Runtime, modules: readonly AnyModule[]): void {
  for (const { fresh } of openSuccessors(runtime, modules).changes) dismiss(fresh)
}

/**
 * @param modules - the new versions
 * @throws StackError if an instance's `open` throws; all old instances keep running
 */
export function replaceInstances(runtime: Runtime, modules: readonly AnyModule[]): Reloaded[] {
  // Drivers come before the successors open, which would otherwise send to a closed driver.
  if (driversOf(runtime, modules).length > 0) trySuccessors(runtime, modules)
  const drivers = restartDrivers(runtime, modules)
  const { changes, current } = openSuccessors(runtime, modules)
  const [failed, running] = [
    changes.filter(({ old }) => old.removed),
    changes.filter(({ old }) => !old.removed),
  ]
  for (const { old, fresh } of changes) takeOver(old, fresh)
  const host = protocolHosts.get(runtime)
  return modules.map((module): Reloaded => {
    const { name } = module
    // A user's protocol has one instance, which its installation replaces.
    const protocols = host?.installed.has(name) === true ? 1 : 0
    const own = ({ info }: AnyQueue): boolean => info.name === name
    const links = (field: string): number =>
      drivers.filter(one => one.info === module && one.field === field).length
    return {
      module: name,
      ...(host !== undefined && isProtocol(module) ? { kind: 'protocol' } : {}),
      instances: protocols + links('instances') + running.filter(({ old }) => own(old)).length,
      current: links('current') + current.filter(own).length,
      restored: links('restored') + failed.filter(({ old }) => own(old)).length,
      fallen: changes.filter(({ fresh }) => own(fresh) && fresh.removed).length,
    }
  })
}

function open(old: AnyQueue, info: AnyModule): AnyQueue {
  const rest = old.removed ? '' : ', and the old version keeps running'
  const where = `${info.name} on ${old.stream.name} does not start${rest}`
  try {
    return openSuccessor(old, info)
  } catch (cause) {
    const text = cause instanceof Error ? cause.message : String(cause)
    const code = cause instanceof StackError ? cause.code : 'ERR_MODULE_FAULT'
    throw new StackError(code, `${where}: ${text}`, { cause })
  }
}
