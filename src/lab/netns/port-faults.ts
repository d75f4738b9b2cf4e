/** Tells the processes that relay published ports which faults to imitate. */
import { rmSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { CLEAR_DIRECTION } from '../../node/process/port-faults.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import type { FaultState } from '../file/events/differences.ts'
import { portFaultsOf } from '../file/port-faults.ts'
import type { RunningLab } from './running-lab.ts'

export function writePortFaults({ topology, directory }: RunningLab, faultState: () => FaultState): void {
  const publishing = topology.nodes.filter(({ ports }) => ports?.length)
  if (publishing.length === 0) return
  // A pause freezes the port's process itself.
  const state = { ...faultState(), nodes: {} }
  for (const { name, ports } of publishing) {
    const faulty = ports!
      .map(({ to }) => [to, portFaultsOf(topology, state, name, to)] as const)
      .filter(([, faults]) => !isDeepStrictEqual(faults, { in: CLEAR_DIRECTION, out: CLEAR_DIRECTION }))
    const file = directory.portFiles(name).faults
    if (faulty.length === 0) rmSync(file, { force: true })
    else replaceFile(file, JSON.stringify(Object.fromEntries(faulty)), 0o600)
  }
}
