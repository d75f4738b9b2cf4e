/** Decides which requests the page's server answers. */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { IncomingHttpHeaders } from 'node:http'
import { StackError } from '../../../stack/base/errors.ts'

/** `local`: browsers of this machine. `gate`: the node's `trust` has admitted the caller. Otherwise a ticket's bearers. */
export type PageAccess = 'local' | 'gate' | { readonly ticket: string }

const LOCAL_HOST = /^(?:localhost|127(?:\.\d{1,3}){3}|\[::1\])(?::\d+)?$/i

/** @param host - the header `Host` */
export const isLocalHost = (host = ''): boolean => LOCAL_HOST.test(host)

const digest = (text: string): Buffer => createHash('sha256').update(text).digest()

export const isTicket = (given: string, ticket: string): boolean =>
  timingSafeEqual(digest(given), digest(ticket))

/** Browsers share cookies between the ports of a host, so each ticket has a name of its own. */
const cookieName = (ticket: string): string => `putnext-${digest(`name ${ticket}`).toString('hex', 0, 4)}`

export const formatCookie = (ticket: string): string =>
  `${cookieName(ticket)}=${encodeURIComponent(ticket)}; HttpOnly; SameSite=Lax`

function hasTicket({ cookie = '', authorization = '' }: IncomingHttpHeaders, ticket: string): boolean {
  const wanted = `${cookieName(ticket)}=${encodeURIComponent(ticket)}`
  return isTicket(authorization, `Bearer ${ticket}`) || cookie.split(/; */).some(one => isTicket(one, wanted))
}

/** True if a page of another site made the browser send the request. */
function isCrossSite({ origin, host, 'sec-fetch-site': site = 'none' }: IncomingHttpHeaders): boolean {
  if (site !== 'none') return site !== 'same-origin'
  return origin !== undefined && origin.replace(/^https?:\/\//, '') !== host
}

/**
 * @param isFile - true for the files of the page, to which other sites may link
 * @throws StackError `ERR_ACCESS`
 */
export function admit(access: PageAccess, headers: IncomingHttpHeaders, isFile: boolean): void {
  const refuse = (message: string, hint: string): never => {
    throw new StackError('ERR_ACCESS', message, { hint })
  }
  // A site could otherwise point its own name at this machine, and then read the answers.
  if (access === 'local' && !isLocalHost(headers.host))
    refuse(
      'this web UI accepts only browsers on the same machine',
      'open it as localhost, or give it an address',
    )
  if (typeof access === 'object' && !hasTicket(headers, access.ticket))
    refuse('this page needs a ticket', 'open the whole link that was printed at its start, with ?ticket=')
  if (!isFile && isCrossSite(headers))
    refuse('another site may not use this web UI', 'open the web UI itself')
}
