// The service. It answers with its total, and saves that in version 2 of its own format.
import { rpcHandler } from 'putnext/rpc'
import { xdrInt } from 'putnext/xdr'

const TOTAL = { program: 0x20000205, version: 1 }
export const add = {
  ...TOTAL,
  name: 'ADD',
  procedure: 1,
  isIdempotent: false,
  argument: xdrInt,
  result: xdrInt,
}
export const stateVersion = 2

export function start({ state, stateVersion: found }) {
  let total = state === null || found !== stateVersion ? 0 : Number(Buffer.from(state))
  return {
    services: [{ ...TOTAL, name: 'TOTAL', handlers: [rpcHandler(add, number => (total += number))] }],
    save: () => Buffer.from(`${total}`),
  }
}
