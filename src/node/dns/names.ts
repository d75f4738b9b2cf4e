/** The numbers and names of DNS, without the code for its messages. */
export {
  DNS_PORT,
  DNS_TLS_PORT,
  DNS_TLS_PROTOCOLS,
  FLAG,
  HEADER_BYTES,
  MESSAGE_BYTES_MAX,
  RCODE,
  TYPE,
  UDP_BYTES,
} from './constants.ts'
export { isDnsName, readName } from './names-text.ts'
