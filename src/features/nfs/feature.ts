/** The file server. */

import type { ProductFeature } from '../shared/product-feature.ts'
import { nfs } from './service/declaration.ts'

export const nfsFeature: ProductFeature = {
  name: 'nfs',
  services: { nfs },
  effects: {
    writes: ['services.nfs', 'trust.allow.nfs'],
    takesWork: ['services.nfs.store'],
  },
  announcedBy({ services }) {
    const { virtualAddress } = (services['nfs'] || {}) as { readonly virtualAddress?: unknown }
    return typeof virtualAddress === 'string' ? [virtualAddress] : []
  },
  topics: { 'Call and offer services': ['fs'] },
  commands: async () => (await import('./cli/fs-commands.ts')).FS_COMMANDS,
}
