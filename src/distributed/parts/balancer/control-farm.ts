/** Control requests for a node that is a load balancer. */

import type { FarmRequest } from '../../../node/control/requests.ts'
import type { Node } from '../../../node/node.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { readBackend } from '../../service/balancer/declaration.ts'
import type { BalancerService, BalancerStatus } from '../../service/balancer/service.ts'

/** @throws StackError `ERR_NOT_FOUND` */
export function balancerOf({ balancer, name }: Node): BalancerService {
  if (balancer !== null) return balancer
  throw new StackError('ERR_NOT_FOUND', `${name} balances nothing`, {
    hint: 'a node does if its file has services: {balancer: {address: ADDRESS, port: 80, backends: [ADDRESS]}}',
  })
}

/** @returns the updated status @throws StackError */
export function changeFarm(
  balancer: BalancerService,
  { backend, of, op, weight }: FarmRequest,
): BalancerStatus {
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
