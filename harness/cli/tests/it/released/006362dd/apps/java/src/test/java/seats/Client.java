package seats;

import danso.Danso;

/** Has a method for each operation, which takes the key and the value. */
final class Client {
    private final String url;

    Client(Danso.Connection to) {
        url = "http://" + to.address() + "/seats/";
    }

    String hold(String seat, int user) throws Exception {
        return Danso.request("POST", url + seat + "/hold/" + user, null, String.class);
    }

    String cancel(String seat, int user) throws Exception {
        return Danso.request("POST", url + seat + "/cancel/" + user, null, String.class);
    }

    int look(String seat) throws Exception {
        return Danso.request("GET", url + seat, null, int.class);
    }

    public static void main(String[] args) throws Exception {
        Danso.serveClient(Client.class);
    }
}
