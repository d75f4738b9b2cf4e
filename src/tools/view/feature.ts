/** The page that a node serves about itself. */

import type { PacketTextHooks } from '../../lab/owner/packet-text.ts'
import type { NodeFeature } from '../../node/node-feature.ts'
import { view } from './service/declaration.ts'

export const pageFeature: NodeFeature & PacketTextHooks = {
  name: 'page',
  aroundServices: node => ({
    context: () => ({
      loadSelfView: async () => (await import('./service/self-view.ts')).viewSelf.bind(null, node),
    }),
  }),
  services: { view },
  packetTexts: () => import('../timeline/packet/line.ts'),
  effects: { secret: ['services.view.ticket'] },
}
