/** Control requests for a node that is a load balancer. */

import * as v from 'valibot'
import { text } from '../../node/base/check-request.ts'
import type { RouteHandler } from '../../node/control/control-hooks.ts'
import type { BalancerStatus, FarmRequest } from '../../node/control/farm-messages.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { ProductNode } from '../shared/product-types.ts'
import { balancer as balancerService } from './service/declaration.ts'
import { readBackend } from './service/read-address.ts'
import type { BalancerService } from './service/service.ts'

/** POST /farm: changes the backends behind the virtual address of a balancer. */
const farmRequest: v.GenericSchema<unknown, FarmRequest> = v.strictObject({
  op: v.picklist(['drain', 'undrain', 'add', 'remove']),
  backend: v.pipe(
    text,
    v.check(given => readBackend(given) !== null, 'must be an address, as 10.0.0.1 or 10.0.0.1:8080'),
  ),
  of: v.optional(
    v.pipe(
      text,
      v.check(given => readBackend(given) !== null, 'must be a virtual address, as 10.0.0.9 or 10.0.0.9:80'),
    ),
  ),
  weight: v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(1_000)), 1),
})

export const statusRoute: RouteHandler = { run: ({ node }) => balancerOf(node).status() }

export const changeRoute: RouteHandler = {
  schema: farmRequest,
  run: ({ node, body }) => changeFarm(balancerOf(node), body as FarmRequest),
}

/** @throws StackError `ERR_NOT_FOUND` */
function balancerOf({ services, name }: ProductNode): BalancerService {
  const service = services.find(balancerService)?.running.service
  if (service !== undefined) return service
  throw new StackError('ERR_NOT_FOUND', `${name} balances nothing`, {
    hint: 'a node does if its file has services: {balancer: {address: ADDRESS, port: 80, backends: [ADDRESS]}}',
  })
}

/** @returns the updated status @throws StackError */
function changeFarm(balancer: BalancerService, { backend, of, op, weight }: FarmRequest): BalancerStatus {
  const virtual = of === undefined ? null : readBackend(of)
  const farm = balancer.farm(virtual?.address ?? null, virtual?.port || null)
  const { address, port } = readBackend(backend)!
  switch (op) {
    case 'drain':
    case 'undrain':
      farm.drain(address, port || null, op === 'drain')
      break
    case 'add':
      farm.add({ address, port, weight, priority: 0, isLeaving: false })
      break
    case 'remove':
      farm.remove(address, port || null)
      break
  }
  return balancer.status()
}
