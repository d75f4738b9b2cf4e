/** Machines that boot from the network. */

import { StackError } from '../../stack/base/errors.ts'
import type { ProductFeature } from '../shared/product-feature.ts'
import { boot } from './service/declaration.ts'

export const bootFeature: ProductFeature = {
  name: 'boot',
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
  routes: [
    {
      method: 'GET',
      path: '/boot/leases',
      summary: 'the leases of a boot service, and the last step of each machine',
      run: ({ node }) => {
        const service = node.services.find(boot)?.running.service ?? null
        if (service !== null) return service.list()
        throw new StackError('ERR_NOT_FOUND', `${node.name} runs no boot service`, {
          hint: 'a node does if its file has services: {boot: {directory: PATH}}',
        })
      },
    },
  ],
  topics: { 'Manage a fleet': ['boot'] },
  commands: async () => (await import('./cli/boot-commands.ts')).BOOT_COMMANDS,
}
