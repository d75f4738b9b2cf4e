/** The workloads that a kernel host cannot play. They are refused before the lab starts. */

import { existsSync, readFileSync } from 'node:fs'
import type { WorkloadPlan } from '../../flows/plan.ts'
import { isKernelHost } from '../../topology/is-kernel-host.ts'
import type { Topology } from '../../topology/topology.ts'
import { missingInKernel } from '../host-congestion.ts'

export const pausedNodes = ({ events = [] }: Topology): string[] =>
  events.flatMap(({ action, targets }) => (action === 'pause' ? targets : []))

/** @returns the reason with its remedy; null if all kernel hosts can play their parts */
export function kernelObstacle(plan: WorkloadPlan, topology: Topology): string | null {
  const { congestion, windowBytes } = plan.settings
  const sender = plan.senders.find(node => isKernelHost(topology, node))
  if (sender === undefined && !plan.receivers.some(node => isKernelHost(topology, node))) return null
  if (sender !== undefined && congestion?.includes(':'))
    return `${sender} is a kernel host, whose congestion controls take no options: make it a stack, or remove them`
  const missing = sender !== undefined && congestion !== null ? missingInKernel(congestion) : null
  return missing ?? windowObstacle(windowBytes)
}

/** A pause stops the programs in a host's namespace, and makes the sends of any other program fail. */
export function pauseObstacle({ senders }: WorkloadPlan, topology: Topology): string | null {
  const paused = pausedNodes(topology).find(node => senders.includes(node) && isKernelHost(topology, node))
  if (paused === undefined) return null
  return `${paused} is a kernel host, whose flows cannot pause: cut its link in place of the pause, or make it a stack`
}

/** The kernel would cut a larger buffer without an error. */
function windowObstacle(windowBytes: number): string | null {
  for (const name of ['wmem_max', 'rmem_max']) {
    const path = `/proc/sys/net/core/${name}`
    const most = existsSync(path) ? Number(readFileSync(path, 'utf8')) : windowBytes
    if (windowBytes > most)
      return `a kernel host allows a window of ${most} bytes: lower "window=", or raise net.core.${name} with sysctl`
  }
  return null
}
