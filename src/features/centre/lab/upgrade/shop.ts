/** The service that the campaign upgrades. Its one procedure returns the version. */
import { rpcProcedures } from '../../../../distributed/rpc/stubs.ts'
import { xdrString, xdrVoid } from '../../../../distributed/rpc/xdr/index.ts'
import type { SigningKey } from '../../../../distributed/trust/signatures/minisign.ts'
import { makePackage, type SignedPackage } from '../../service/package/release.ts'

export const SHOP_FLAWS = [
  'throws at start',
  'fails its check',
  'raises the error rate',
  'crashes later',
] as const
export type ShopFlaw = (typeof SHOP_FLAWS)[number]

export const SHOP_PORT = 7_100
const PROGRAM = 0x2000_7100
export const SHOP = rpcProcedures(PROGRAM, 1, { version: [1, 'VERSION', xdrVoid, xdrString(), 'idempotent'] })

/** A service cannot end a process in virtual time, so it logs `shop.crashes`, and the campaign ends its node. */
const shopSource = (version: string, flaw: ShopFlaw | null): string => `
import { RpcServer, rpcProcedures, rpcService } from 'putnext/rpc'
import { xdrString, xdrVoid } from 'putnext/xdr'

const [version, flaw] = ${JSON.stringify([version, flaw])}
const procedures = rpcProcedures(${PROGRAM}, 1, { version: [1, 'VERSION', xdrVoid, xdrString(), 'idempotent'] })

export default {
  async start(_, { host, warn }) {
    warn('shop.starts', version)
    if (flaw === 'throws at start') throw new Error('the price list is missing')
    let calls = 0
    const shop = {
      version() {
        calls++
        if (flaw === 'raises the error rate' && calls % 2 === 0) throw new Error('the till is stuck')
        if (flaw === 'crashes later' && calls === 6) warn('shop.crashes', version)
        return version
      },
    }
    const server = new RpcServer(host, { onError() {} })
    server.add(rpcService('shop', ${PROGRAM}, 1, procedures, shop))
    await server.listen({ port: ${SHOP_PORT}, transports: ['udp'] })
    return {
      health: () => (flaw === 'fails its check' ? 'the shelves are empty' : null),
      close: () => server.close(),
    }
  },
}
`

export const shopPackage = (
  version: string,
  flaw: ShopFlaw | null,
  key: SigningKey,
): Promise<SignedPackage> =>
  makePackage(
    { kind: 'service', name: 'shop', version, files: { 'shop.mjs': shopSource(version, flaw) } },
    key,
  )
