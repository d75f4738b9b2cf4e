// A service, written once: it runs on a node, on the kernel's sockets, and in a simulation. See docs/distributed/cluster-services.md#move-a-service.
import { rpcHandler } from 'putnext/rpc'
import { xdrInt } from 'putnext/xdr'

// What "putnext rpcgen" makes of an interface file; with one procedure, it is as short by hand.
const COUNTER = { program: 0x20000205, version: 1 }
/** Adds to the total and returns it. Done twice it would add twice. */
export const add = {
  ...COUNTER,
  ...{ name: 'ADD', procedure: 1, isIdempotent: false, argument: xdrInt, result: xdrInt },
}

/** @param {import('putnext/objects').ServiceContext} context */
export function start({ state }) {
  let total = state === null ? 0 : Number(new TextDecoder().decode(state))
  const handlers = [
    rpcHandler(add, number => {
      total += number
      return total
    }),
  ]
  return {
    services: [{ ...COUNTER, name: 'COUNTER', handlers }],
    save: () => new TextEncoder().encode(`${total}`), // the next instance gets it as its state
  }
}
