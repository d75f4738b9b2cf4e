/** Central changes of services, and the check that each restarts the services that were announced, and no others. */

import { FEATURES } from '../../src/entry/features.ts'
import type { Node } from '../../src/entry/node.ts'
import { declaredServices, optionsOf } from '../../src/node/config/services.ts'
import type { PlannedRecord } from './planned-judge.ts'

/** A key below `services`, and its new value. */
export type ServiceChange = readonly [key: string, value: unknown]

/** `false` removes a service. For `jobs`, that drains the node. */
export const OF_WORKERS: readonly ServiceChange[] = [
  ['mapreduce.tasks', 3],
  ['jobs.cpus', 1],
  ['member.heartbeatMs', 500],
  ['names.ttlMs', 8_000],
  ['programs.tickets', { module: 'tickets.mjs', port: 7_000 }],
  ['jobs', false],
  ['mapreduce', false],
  ['programs', false],
  ['dns.ttl', 7],
  ['dns', false],
]

export const OF_SUNDRY: readonly ServiceChange[] = [
  ...['echo', 'discard', 'chargen', 'iperf', 'metrics', 'rpcbind', 'etcd', 'witness', 'election'].flatMap(
    (name): ServiceChange[] => [
      [`${name}.port`, 7_001],
      [name, false],
    ],
  ),
  ['store.snapshotBytes', 65_536],
  ['names', true],
  ['member', true],
]

/** Takes changes in turn, so that a few seeds cover all. */
export const changesOf = <T>(all: readonly T[], seed: number, count: number): T[] =>
  Array.from({ length: count }, (_, at) => all[((seed - 1) * count + at) % all.length]!)

function instancesOf({ services }: Node): Map<string, object> {
  return new Map(
    declaredServices(FEATURES).flatMap(([name, info]) => {
      const running = services.find(info)?.running
      return running === undefined ? [] : [[name, running] as const]
    }),
  )
}

/** @param change - makes the change, and returns the services that were announced to restart */
export async function judgeChange(
  record: PlannedRecord,
  node: Node,
  name: string,
  change: () => Promise<readonly string[]>,
): Promise<void> {
  const [before, { member }] = [instancesOf(node), node]
  const announced = await change()
  const after = instancesOf(node)
  const restarted = [...before].flatMap(([key, running]) =>
    (after.get(key) ?? running) === running ? [] : key,
  )
  record.require(
    restarted.toSorted().join() === announced.toSorted().join(),
    `${name} has restarted [${restarted}], but [${announced}] were announced`,
  )
  for (const [key] of declaredServices(FEATURES))
    record.require(
      after.has(key) === (optionsOf(node.config.services, key) !== null),
      `${name} is not applied to ${key}`,
    )
  record.require(node.member?.hasLeft !== true, `after ${name}, ${node.name} has left its cluster`)
  record.require(
    member === node.member || member?.hasLeft !== false,
    `after ${name}, the former member stays`,
  )
}
