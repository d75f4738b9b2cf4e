/** The file server. */

import { declareFeature } from '../shared/declare-feature.ts'
import { nfs } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    nfs: typeof nfs
  }
}

export const nfsFeature = declareFeature({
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
  topics: { 'RPC and services': ['fs'] },
  commands: async () => (await import('./cli/fs-commands.ts')).FS_COMMANDS,
})
