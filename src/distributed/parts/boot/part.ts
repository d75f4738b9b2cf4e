/** Machines that boot from the network. */
import type { LabPart } from '../../../lab/part.ts'
import { boot } from '../../service/boot/declaration.ts'

declare module '../../../node/config/services.ts' {
  interface Services {
    boot: typeof boot
  }
}

export const bootPart: LabPart = {
  name: 'boot',
  order: 120,
  services: { boot },
  effects: {
    writes: ['services.boot.directory'],
    harmless: [
      'services.boot.trusted',
      'services.boot.links',
      'services.boot.centre',
      'services.boot.arguments',
      'services.boot.anyone.arguments',
      'services.boot.machines.*.arguments',
    ],
  },
}
