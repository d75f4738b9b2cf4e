/** The code with which a store's members prove what they are. */
import { createHmac } from 'node:crypto'
import type { Mac } from '../../../../distributed/store/server/internal-access.ts'

export const mac: Mac = (key, text) => createHmac('sha256', key).update(text).digest('base64url')
