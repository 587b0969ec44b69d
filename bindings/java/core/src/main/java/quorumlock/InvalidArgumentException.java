package quorumlock;

/** The library has refused an option or an argument. A framework can use the parts to name its own setting instead. */
public final class InvalidArgumentException extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    private final String argument;
    private final String reason;

    InvalidArgumentException(String message, String argument, String reason) {
        super(message);
        this.argument = argument;
        this.reason = reason;
    }

    /** The option or argument as the C interface spells it, such as "max_ttl" or "uris". Empty if it is not known. */
    public String argument() {
        return argument;
    }

    /** What is wrong with it. The message of the exception may have the name of a parameter before this text. */
    public String reason() {
        return reason;
    }
}
