/* Who has called a file server, under the name .putnext-nfs-key.clients in its first export. */

const CLIENTS = 1024;
/** Address and port, as in 10.77.1.1:842. */
typedef string client<64>;

union stored_clients switch (unsigned format) {
case 1:
  client clients<CLIENTS>;                    /* who called last comes last */
};
