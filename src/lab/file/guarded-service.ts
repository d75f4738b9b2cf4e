/** Linux does not record who has sent a datagram, so no relay of UDP may lead to a service that trusts its own node. */
import { declaredServices } from '../../node/config/services.ts'
import type { Features } from '../../node/features.ts'
import { isGuarded } from '../../node/services/declaration.ts'
import type { LabNode } from '../topology/topology.ts'

/** @returns the name of one of a node's guarded services */
export const guardedServiceOf = (features: Features, services: LabNode['services']): string | undefined =>
  [...declaredServices(features)].find(([name, info]) => services[name] && isGuarded(info))?.[0]
