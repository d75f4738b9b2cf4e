// A service that sells no ticket twice, whatever crashes: what it has sold is in the store before it answers. See docs/distributed/cluster-services.md#move-a-service.
import { rpcHandler } from 'putnext/rpc'
import { xdrInt, xdrVoid } from 'putnext/xdr'

const TICKETS = { program: 0x20000206, version: 1 }
/** Sells a ticket and returns its number. */
export const sellTicket = {
  ...TICKETS,
  ...{ name: 'SELL', procedure: 1, isIdempotent: false, argument: xdrVoid, result: xdrInt },
}
// What "putnext rpcgen" makes of an interface file; with one procedure, it is as short by hand.
/** @param {{ sell(): Promise<number> }} service */
const ticketsV1Service = service => ({
  ...{ ...TICKETS, name: 'TICKETS', handlers: [rpcHandler(sellTicket, () => service.sell())] },
})

/** @param {import('putnext/objects').ServiceContext} context */
export function start({ store }) {
  const sell = () =>
    store.transact(async txn => {
      const sold = await txn.get('tickets/sold')
      const number = sold === null ? 1 : Number(new TextDecoder().decode(sold)) + 1
      txn.put('tickets/sold', `${number}`)
      return number
    })
  return { services: [ticketsV1Service({ sell })] } // it needs no save()
}
