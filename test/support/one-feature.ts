/** A program that gives the core a single feature of its own, and prints what becomes of the node file in its argument. */

import * as v from 'valibot'
import { checkNodeConfig } from '../../src/node/config/config.ts'
import { Node } from '../../src/node/node.ts'
import type { NodeFeature } from '../../src/node/node-feature.ts'
import { declareService } from '../../src/node/services/declaration.ts'
import { serviceOptions } from '../../src/node/services/options.ts'

const log: string[] = []

const greeter = declareService({
  grants: 'answers',
  options: serviceOptions('Greets', { word: v.optional(v.string(), 'hello') }),
  start({ word }, { name }) {
    log.push(`${word} from ${name}`)
    return { close: () => log.push('closed') }
  },
})

const feature: NodeFeature = {
  name: 'greeting',
  keys: { greeting: v.strictObject({ times: v.optional(v.number(), 1) }) },
  keysBefore: 'services',
  check(config, say) {
    if ('greeting' in config && config.kind === 'switch') say(['greeting'], 'a switch greets nobody')
  },
  services: { greeter },
  effects: { secret: ['services.greeter.word'] },
  aroundServices: () => ({
    prepare: async () => void log.push('prepared'),
    counters: () => ({ greeting: { steps: log.length } }),
    closing: next => (next === greeter ? Promise.resolve(void log.push('closing')) : undefined),
  }),
}

const features = [feature]
const config = checkNodeConfig(features, JSON.parse(process.argv[2]!))
const node = await Node.open(features, config)
const seen = { config, services: node.status().services, counters: node.counters(), log }
await node.close()
console.log(JSON.stringify(seen))
