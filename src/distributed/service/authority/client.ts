/** The authority's client: to join, to log in and to renew a certificate. */
export { anonymousTrust } from './client/client-trust.ts'
export * from './client/join.ts'
export { logIn, loginServer } from './client/login.ts'
export { authorityUrl, RemoteAuthority } from './client/remote-authority.ts'
export * from './client/renewal.ts'
