/**
 * Connects `routers.ts` to its link.
 *
 * Unlike in RFC 4862 §5.5.3, an address ends after 10 s if routers advertise only other prefixes once the carrier has
 * returned, because the cable has moved (compare RFC 6059). If its router was only down, its connections stall until
 * that router advertises again.
 */
import type { AddressWords } from '../../base/address/address.ts'
import { LINK_LOCAL_WORD } from '../../base/address/zone.ts'
import type { Ether } from './ether.ts'
import { sendRouterSolicitation } from './ndp-send.ts'
import { Routers } from './routers.ts'

export const makeRouters = (ether: Ether): Routers =>
  new Routers(
    {
      solicitRouters: () => {
        if (ether.hasCarrier) sendRouterSolicitation(ether, sourceOf(ether))
      },
      onChange: () => ether.learned?.update(),
      schedule: at => ether.schedule(at),
    },
    ether.ip.runtime.identity,
  )

/** RFC 4861 §6.1.1: do not send from an address that is still being probed, since it may belong to another host. */
const sourceOf = ({ claims }: Ether): AddressWords | null =>
  claims.all.find(
    ({ address, phase }) =>
      address.family === 6 && address.words[0] === LINK_LOCAL_WORD && phase !== 'probing',
  )?.address.words ?? null
