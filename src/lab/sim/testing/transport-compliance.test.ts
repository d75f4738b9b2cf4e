import { describe, it } from 'vitest'
import { transportCompliance } from './transport-compliance.ts'

describe('TCP keeps the rules for transports', () => {
  for (const { name, run } of transportCompliance('tcp')) it(name, run)
})
