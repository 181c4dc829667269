import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.util.Arrays;
import java.util.Map;
import org.apache.activemq.broker.BrokerPlugin;
import org.apache.activemq.broker.BrokerService;
import org.apache.activemq.broker.region.Queue;
import org.apache.activemq.broker.region.policy.PolicyEntry;
import org.apache.activemq.broker.region.policy.PolicyMap;
import org.apache.activemq.command.ActiveMQQueue;
import org.apache.activemq.plugin.StatisticsBrokerPlugin;
import org.apache.activemq.store.kahadb.KahaDBPersistenceAdapter;
import org.apache.activemq.util.IntrospectionSupport;

/**
 * Starts ActiveMQ's broker without Spring, JMX and the web console.
 *
 * Arguments are the address for clients, the address for actions, and ELEMENT.ATTRIBUTE=VALUE for the elements
 * `broker`, `kahaDB` and `policyEntry` of activemq.xml.
 */
final class Broker {
    public static void main(String[] arguments) {
        try {
            BrokerService broker = configure(Arrays.copyOfRange(arguments, 2, arguments.length));
            broker.addConnector("tcp://" + arguments[0]);
            URI address = URI.create("tcp://" + arguments[1]);
            ServerSocket actions = new ServerSocket(address.getPort(), 0, InetAddress.getByName(address.getHost()));
            broker.start();
            new Thread(() -> serve(actions, broker)).start();
            System.out.println("The broker is ready");
            broker.waitUntilStopped();
        } catch (Throwable error) {
            error.printStackTrace();
        }
        // Other threads would keep the process running after the broker has failed.
        System.exit(1);
    }

    private static BrokerService configure(String[] settings) throws Exception {
        BrokerService broker = new BrokerService();
        KahaDBPersistenceAdapter store = new KahaDBPersistenceAdapter();
        PolicyEntry policy = new PolicyEntry();
        Map<String, Object> elements = Map.of("broker", broker, "kahaDB", store, "policyEntry", policy);
        for (String setting : settings) {
            String[] parts = setting.split("[.=]", 3);
            Object element = elements.get(parts[0]);
            if (parts.length < 3 || element == null || !IntrospectionSupport.setProperty(element, parts[1], parts[2])) {
                throw new IllegalArgumentException("invalid setting " + setting);
            }
        }
        PolicyMap policies = new PolicyMap();
        policies.setDefaultEntry(policy);
        broker.setDestinationPolicy(policies);
        store.setDirectory(broker.getDataDirectoryFile().toPath().resolve("kahadb").toFile());
        broker.setPersistenceAdapter(store);
        broker.setUseJmx(false);
        // A drain asks it for the size of its queue.
        broker.setPlugins(new BrokerPlugin[] {new StatisticsBrokerPlugin()});
        return broker;
    }

    /** Performs what the JMX operations of the same names do, one for each connection. A JMX client would need a JVM. */
    private static void serve(ServerSocket actions, BrokerService broker) {
        while (true) {
            try (Socket socket = actions.accept()) {
                socket.setSoTimeout(5000);
                String[] words = new BufferedReader(new InputStreamReader(socket.getInputStream())).readLine().split(" ");
                switch (words[0]) {
                    case "gc" -> {
                        broker.getBroker().gc();
                        broker.getPersistenceAdapter().checkpoint(true);
                    }
                    case "pause" -> queue(broker, words[1]).pauseDispatch();
                    case "resume" -> queue(broker, words[1]).resumeDispatch();
                    default -> throw new IllegalArgumentException("unknown action " + words[0]);
                }
                new PrintStream(socket.getOutputStream()).print("done");
            } catch (Exception error) {
                System.err.println("An action failed: " + error);
            }
        }
    }

    private static Queue queue(BrokerService broker, String name) throws Exception {
        return (Queue) broker.getDestination(new ActiveMQQueue(name));
    }
}
