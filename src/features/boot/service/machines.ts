/** The machines that the service admits, and the last step of each machine that it has seen. */
import { BoundedMap } from '../../../stack/base/bounded-map.ts'
import type { BootConfig, MachineTraits } from './settings.ts'

/** Most machines that are remembered; the one that was seen longest ago is forgotten. */
const SEEN_MAX = 4_096

export interface BootMachine extends MachineTraits {
  readonly name: string
  readonly mac: string
  readonly address?: string | undefined
}

/** The last thing that a machine asked for: a boot file as `firmware` or as `ipxe`, its `script`, or its `answer`. */
export type BootStep = 'firmware' | 'ipxe' | 'script' | 'answer'

export class BootMachines {
  readonly listed: ReadonlyMap<string, BootMachine>
  readonly seen = new BoundedMap<string, { readonly step: BootStep; readonly atMs: number }>(SEEN_MAX)
  private readonly anyone: BootConfig['anyone']

  constructor({ machines, anyone }: Pick<BootConfig, 'machines' | 'anyone'>) {
    this.listed = new Map(Object.entries(machines).map(([name, one]) => [one.mac, { ...one, name }]))
    this.anyone = anyone
  }

  /** @returns null if the machine is not admitted */
  find(mac: string): BootMachine | null {
    const { anyone } = this
    const listed = this.listed.get(mac)
    if (listed !== undefined || anyone === false) return listed ?? null
    return { ...anyone, mac, name: `${anyone.prefix}-${mac.replaceAll(':', '')}` }
  }

  recordStep(mac: string, step: BootStep, atMs: number): void {
    this.seen.setNewest(mac, { step, atMs })
  }
}
