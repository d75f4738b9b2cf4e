/** Certificates, TLS, signed code and the authority. */

import type { ProductFeature } from '../shared/product-feature.ts'
import type { ProductStatus } from '../shared/product-types.ts'
import { gateHooks } from './gate-hooks.ts'
import { trustInNode } from './in-node.ts'
import { trustInLab } from './lab/in-lab.ts'
import { trustSchema } from './options.ts'
import { authority } from './service/authority/declaration.ts'
import { checkRules } from './trust-rules.ts'

export const trustFeature: ProductFeature = {
  name: 'trust',
  ...trustInNode,
  keys: { trust: trustSchema },
  keysBefore: 'services',
  check: checkRules,
  aroundServices: gateHooks,
  services: { authority },
  effects: {
    writes: ['services.authority.directory'],
    choosesWork: ['trust.plain'],
    harmless: ['services.authority.certificate', 'services.authority.key'],
  },
  routes: [
    {
      method: 'GET',
      path: '/access',
      summary: 'the ports of the node, the callers that each admits, and when its certificates expire',
      run: async ({ node }) => (await import('./access.ts')).describeAccess(node),
    },
    {
      method: 'GET',
      path: '/authority',
      summary: 'the certificates and unused join codes of a CA',
      load: async () => (await import('./control-authority.ts')).listRoute,
    },
    {
      method: 'POST',
      path: '/authority/code',
      summary: 'makes a one-time join code for a node',
      load: async () => (await import('./control-authority.ts')).codeRoute,
    },
    {
      method: 'POST',
      path: '/authority/revoke',
      summary: 'revokes certificates',
      load: async () => (await import('./control-authority.ts')).revokeRoute,
    },
    {
      method: 'POST',
      path: '/join',
      summary: 'enrols the node with a CA, and returns {root, chain, key} in PEM',
      load: async () => (await import('./control-authority.ts')).joinRoute,
    },
  ],
  simLog: [[/^tls\./, 'logs']],
  ...trustInLab,
  topics: { 'Control access': ['ca', 'tls', 'login', 'whoami', 'logout', 'user', 'group'] },
  commands: async () => (await import('./cli/commands.ts')).COMMANDS,
  statusText: async (status: ProductStatus) => ({
    warnings: [status.certificateProblem, status.overdueRevocation].filter(one => one !== undefined),
  }),
  doctor: async invocation => (await import('./cli/open-ports.ts')).openPorts(invocation),
}
