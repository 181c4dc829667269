import com.fasterxml.jackson.databind.JsonNode;
import jakarta.jms.DeliveryMode;
import jakarta.jms.JMSException;
import jakarta.jms.MapMessage;
import jakarta.jms.Message;
import jakarta.jms.MessageConsumer;
import jakarta.jms.Queue;
import jakarta.jms.Session;
import jakarta.jms.TextMessage;
import java.util.ArrayList;
import java.util.Enumeration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.activemq.ActiveMQConnection;
import org.apache.activemq.ActiveMQConnectionFactory;
import org.apache.activemq.RedeliveryPolicy;
import org.apache.activemq.command.ActiveMQMessage;
import org.apache.activemq.command.ActiveMQQueue;

/**
 * The workload `queue` with ActiveMQ's JMS client. Partition 2 is the queue `q2`.
 *
 * <pre>
 * operation      ok                                 fail                             info
 * enqueue        send, or its commit, returned      there was no connection          any other error
 * dequeue        receive returned                   there was no connection          any other error
 * ack            commit returned                    the session was closed before    any other error
 * nack           the session was closed             the session was closed before    any other error
 * drain          commit returned                    it was never called              it threw an exception
 * dead-letters   the browser reached its end        there was no connection          any other error
 * </pre>
 *
 * Each delivery has a transacted session, because by default the broker confirms no other acknowledgement. Closing
 * the session returns the message to its queue. Without the failover transport, the driver repeats no request.
 *
 * Arguments are `plain` or `transacted` for sends, and the least size of a message in bytes.
 */
final class Client implements ClientLoop.Client {
    private static final int DEQUEUE_MILLIS = 50;
    private static final int DRAIN_MILLIS = 1000;
    private static final int STATISTICS_MILLIS = 5000;
    /** The sessions of all clients' unsettled deliveries. */
    private static final Map<String, Session> UNSETTLED = new ConcurrentHashMap<>();

    private final ActiveMQConnectionFactory factory;
    private final int sendMode;
    private final int messageBytes;
    private ActiveMQConnection connection;
    private String lastDelivery = "";

    public static void main(String[] arguments) throws Exception {
        int sendMode = switch (arguments[0]) {
            case "plain" -> Session.AUTO_ACKNOWLEDGE;
            case "transacted" -> Session.SESSION_TRANSACTED;
            default -> throw new IllegalArgumentException("sends must be plain or transacted, not " + arguments[0]);
        };
        int messageBytes = Integer.parseInt(arguments[1]);
        ClientLoop.serve(request -> new Client(request.get("address").asText(), sendMode, messageBytes));
    }

    private Client(String address, int sendMode, int messageBytes) {
        this.sendMode = sendMode;
        this.messageBytes = messageBytes;
        factory = new ActiveMQConnectionFactory(
                "tcp://" + address + "?connectionTimeout=2000&wireFormat.maxInactivityDuration=10000");
        factory.setWatchTopicAdvisories(false);
        factory.getPrefetchPolicy().setQueuePrefetch(0);
        // The driver must not discard a message that the broker delivers again.
        factory.setCheckForDuplicates(false);
        factory.getRedeliveryPolicy().setMaximumRedeliveries(RedeliveryPolicy.NO_MAXIMUM_REDELIVERIES);
        factory.getRedeliveryPolicy().setInitialRedeliveryDelay(0);
        factory.getRedeliveryPolicy().setRedeliveryDelay(0);
    }

    @Override
    public Object invoke(JsonNode request) throws Exception {
        String operation = request.get("f").asText();
        String value = request.path("value").asText();
        Queue queue = new ActiveMQQueue("q" + request.get("key").asText());
        try {
            if (operation.equals("ack") || operation.equals("nack")) {
                return settle(value, operation.equals("ack"));
            }
            release(lastDelivery);
            connect();
            return switch (operation) {
                case "enqueue" -> enqueue(queue, value);
                case "dequeue" -> dequeue(queue);
                case "drain" -> drain(queue);
                case "dead-letters" -> deadLetters(queue);
                default -> throw new ClientLoop.Failed("unknown operation " + operation);
            };
        } catch (Exception error) {
            close();
            throw error;
        }
    }

    private void connect() throws ClientLoop.Failed {
        if (connection != null && !connection.isTransportFailed()) {
            return;
        }
        close();
        try {
            connection = (ActiveMQConnection) factory.createConnection();
            connection.start();
        } catch (JMSException error) {
            throw new ClientLoop.Failed(error.getMessage());
        }
    }

    private Object enqueue(Queue queue, String value) throws JMSException {
        Session session = connection.createSession(sendMode);
        Message message = session.createTextMessage(" ".repeat(Math.max(0, messageBytes - value.length())) + value);
        session.createProducer(queue).send(message, DeliveryMode.PERSISTENT, Message.DEFAULT_PRIORITY, 0);
        if (sendMode == Session.SESSION_TRANSACTED) {
            session.commit();
        }
        discard(session);
        return null;
    }

    private Object dequeue(Queue queue) throws JMSException {
        Session session = connection.createSession(Session.SESSION_TRANSACTED);
        Message message = session.createConsumer(queue).receive(DEQUEUE_MILLIS);
        if (message == null) {
            requireConnection();
            discard(session);
            return null;
        }
        lastDelivery = UUID.randomUUID().toString();
        UNSETTLED.put(lastDelivery, session);
        return Map.of("value", value(message), "delivery", lastDelivery);
    }

    private Object settle(String delivery, boolean acknowledge) throws JMSException, ClientLoop.Failed {
        Session session = UNSETTLED.remove(delivery);
        if (session == null) {
            throw new ClientLoop.Failed("the session of this delivery is closed");
        }
        if (acknowledge) {
            session.commit();
            discard(session);
        } else {
            session.close();
        }
        return null;
    }

    /** Takes all messages in one transaction, or none. A timeout alone would not prove that the queue is empty. */
    private Object drain(Queue queue) throws JMSException, ClientLoop.Failed {
        UNSETTLED.keySet().forEach(Client::release);
        List<Object> values = new ArrayList<>();
        Session session;
        try {
            session = connection.createSession(Session.SESSION_TRANSACTED);
            MessageConsumer consumer = session.createConsumer(queue);
            for (Message message; (message = consumer.receive(DRAIN_MILLIS)) != null; ) {
                values.add(value(message));
            }
            long size = size(queue);
            if (values.size() < size) {
                throw new ClientLoop.Failed("the queue has " + size + " messages, but delivered " + values.size());
            }
        } catch (JMSException error) {
            throw new ClientLoop.Failed(error.getMessage());
        }
        session.commit();
        discard(session);
        return values;
    }

    /** The number of messages, including those that are delivered and not yet committed. */
    private long size(Queue queue) throws JMSException {
        try (Session session = connection.createSession(Session.AUTO_ACKNOWLEDGE)) {
            Message request = session.createMessage();
            request.setJMSReplyTo(session.createTemporaryQueue());
            MessageConsumer replies = session.createConsumer(request.getJMSReplyTo());
            Queue statistics = session.createQueue("ActiveMQ.Statistics.Destination." + queue.getQueueName());
            session.createProducer(statistics).send(request);
            if (replies.receive(STATISTICS_MILLIS) instanceof MapMessage reply) {
                return reply.getLong("size");
            }
            throw new JMSException("the broker did not report the size of the queue");
        }
    }

    private Object deadLetters(Queue queue) throws JMSException {
        try (Session session = connection.createSession(Session.AUTO_ACKNOWLEDGE)) {
            List<Object> values = new ArrayList<>();
            Enumeration<?> messages = session.createBrowser(session.createQueue("ActiveMQ.DLQ")).getEnumeration();
            while (messages.hasMoreElements()) {
                if (messages.nextElement() instanceof ActiveMQMessage dead && queue.equals(dead.getOriginalDestination())) {
                    values.add(value(dead));
                }
            }
            requireConnection();
            return values;
        }
    }

    /** Consumers and browsers can return nothing, without an error, when their connection breaks. */
    private void requireConnection() throws JMSException {
        if (connection.isTransportFailed()) {
            throw new JMSException("the connection broke");
        }
    }

    /** Returns a damaged body as text, which the checker reports as an unexpected message. */
    private static Object value(Message message) throws JMSException {
        String body = String.valueOf(((TextMessage) message).getText()).strip();
        return body.matches("[0-9]{1,18}") ? Long.valueOf(body) : body;
    }

    /** Returns the message of a delivery to its queue, unless it is settled. */
    private static void release(String delivery) {
        discard(UNSETTLED.remove(delivery));
    }

    /** Closes a session or connection on which no outcome depends. */
    private static void discard(AutoCloseable resource) {
        try {
            if (resource != null) {
                resource.close();
            }
        } catch (Exception error) {
            System.err.println("closing a session or connection: " + error);
        }
    }

    @Override
    public void close() {
        UNSETTLED.remove(lastDelivery);
        discard(connection);
        connection = null;
    }
}
