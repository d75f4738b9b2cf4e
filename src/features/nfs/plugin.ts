/** The file server. */
import type { LabPlugin } from '../../lab/plugin.ts'
import { nfs } from './service/declaration.ts'

declare module '../../node/config/services.ts' {
  interface Services {
    nfs: typeof nfs
  }
}

export const nfsPlugin: LabPlugin = {
  name: 'nfs',
  order: 60,
  services: { nfs },
  effects: {
    writes: ['services.nfs', 'trust.allow.nfs'],
    takesWork: ['services.nfs.store'],
  },
  announcedBy({ services }) {
    const { virtualAddress } = (services['nfs'] || {}) as { readonly virtualAddress?: unknown }
    return typeof virtualAddress === 'string' ? [virtualAddress] : []
  },
}
